# The pod of load.py, which stands beside the nodes as any program of the namespace does.

apiVersion: v1
kind: Pod
metadata:
  name: load
  labels: {app: load}
spec:
  enableServiceLinks: false
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  # Where no test takes the machine away.
  nodeSelector: {kubernetes.io/hostname: MACHINE}
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: load
      image: python:3.13-slim-bookworm
      imagePullPolicy: IfNotPresent
      command: [python3, -u, /load/load.py, HOST]
      env:
        - {name: KVORUM_TOKEN, value: "SECRET"}
        - {name: PYTHONPATH, value: /load/packages.zip}
      readinessProbe: {httpGet: {path: /figures, port: 8000}, periodSeconds: 1, timeoutSeconds: 5}
      # Without a request, a busy machine gives it next to no processor time.
      resources: {requests: {cpu: 250m}}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: load, mountPath: /load}]
  volumes: [{name: load, configMap: {name: load}}]

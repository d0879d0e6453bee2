# SeaweedFS. The pod waits until bucket.py has copied the program into it, so the machines need no further image.

apiVersion: v1
kind: Pod
metadata:
  name: bucket
spec:
  enableServiceLinks: false
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: bucket
      image: python:3.13-slim-bookworm
      imagePullPolicy: IfNotPresent
      command:
        - python3
        - -c
        - |
          import os, sys, time
          while not os.access("/tmp/weed", os.X_OK):
              time.sleep(0.2)
          os.execv("/tmp/weed", ["weed", *sys.argv[1].split()])
        - >-
          server -s3 -dir=/tmp -ip=127.0.0.1 -ip.bind=0.0.0.0
          -master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=16 -volume.max=32
          -s3.port.https=8334 -s3.cert.file=/tmp/tls.pem -s3.key.file=/tmp/tls.pem
      env:
        - {name: AWS_ACCESS_KEY_ID, value: tests}
        - {name: AWS_SECRET_ACCESS_KEY, value: secret-of-the-bucket}
      readinessProbe: {tcpSocket: {port: 8333}, periodSeconds: 1}
      resources: {requests: {cpu: 100m}}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: tmp, mountPath: /tmp}]
  volumes: [{name: tmp, emptyDir: {}}]

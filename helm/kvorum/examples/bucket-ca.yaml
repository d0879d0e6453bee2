# Backups to a server with a private CA. Create the ConfigMap first:
#
#   kubectl create configmap bucket-ca --from-file=ca.pem

extraEnv:
  - {name: AWS_CA_BUNDLE, value: /etc/bucket/ca.pem}
extraVolumes:
  - {name: bucket-ca, configMap: {name: bucket-ca}}
extraVolumeMounts:
  - {name: bucket-ca, mountPath: /etc/bucket, readOnly: true}

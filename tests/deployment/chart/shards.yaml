# Three shards with the longest names, two of them behind the Service.

shards: 3
resharding: {rate: 20MiB, deadlineSeconds: 7200}
placement: [{prefix: "bull:", mode: together}, {database: 2, mode: split}]
fullnameOverride: a-name-that-is-longer-than-the-names-of-objects-may-be
clusterSecret: {existingSecret: cluster}
auth: {existingSecret: admin}
service: {shards: 2, leader: {enabled: true}, read: {enabled: true}}
resp: {clusterAdvertise: "$(POD_NAME).kv.example.org:16379"}
readReplicas: {enabled: true}
tls:
  issuerRef: {name: authority}
  peer: {enabled: true}
  clients: {enabled: true}
metrics: {enabled: true}
backup: {enabled: true, url: "s3://bucket/prefix", existingSecret: bucket}

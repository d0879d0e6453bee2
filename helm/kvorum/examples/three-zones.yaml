# A cache with one node in each of three zones. The cluster survives the loss of a zone.
# The storage class needs `volumeBindingMode: WaitForFirstConsumer`, so that each volume follows its pod.
replicaCount: 3
zoneSpread: hard
podAntiAffinity: hard

# A full cache evicts keys. Leave this out if the store holds your only copy of any.
store:
  eviction: lru

service:
  # Clients use the node of their own zone, from Kubernetes 1.31 on.
  trafficDistribution: PreferClose

# Reads stay in that zone. They then depend on clock rates, so leave this out if you keep locks.
config:
  resp:
    default_consistency: lease
  http:
    default_consistency: lease

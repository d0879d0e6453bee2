# Kvorum under Flux. Set your own repository and image. The chart generates its Secrets, as under Helm.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: kvorum
  namespace: kvorum
spec:
  interval: 1h
  url: https://git.example.com/platform/kvorum.git
  ref:
    tag: v0.7.0
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: kvorum
  namespace: kvorum
spec:
  interval: 10m
  timeout: 10m
  chart:
    spec:
      chart: helm/kvorum
      sourceRef:
        kind: GitRepository
        name: kvorum
  # The release is ready only once the cluster has the values `store.*`.
  test:
    enable: true
  values:
    image:
      repository: registry.example.com/kvorum
    store:
      maxBytes: 512MiB
      # A full store rejects writes. `lru` makes it a cache.
      eviction: noeviction

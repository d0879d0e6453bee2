# Three equal volumes in memory for the nodes of compose.yaml, so that a test can outgrow them.

volumes:
  data-1: &small
    driver: local
    driver_opts:
      type: tmpfs
      device: tmpfs
      o: size=100m,uid=65532,gid=65532,mode=0700
  data-2: *small
  data-3: *small

# Nodes that behave like version 0.1: they stay at feature level 4, and reject the PROXY protocol header.

x-released: &released
  environment:
    KVORUM_CLUSTER__MAX_LEVEL: "4"
    KVORUM_PROXY_PROTOCOL_FROM: ""

services:
  kvorum-1: *released
  kvorum-2: *released
  kvorum-3: *released
  shard1-1: *released
  shard1-2: *released
  shard1-3: *released

# Nodes that reject the PROXY protocol header, as a node does until it has resolved the proxy's name.

x-plain: &plain
  environment:
    KVORUM_PROXY_PROTOCOL_FROM: ""

services:
  kvorum-1: *plain
  kvorum-2: *plain
  kvorum-3: *plain

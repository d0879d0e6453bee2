# A cluster as the version before accounts made it: feature level 2, and no password in the volume of the secrets.

x-older: &older
  environment:
    KVORUM_CLUSTER__MAX_LEVEL: "2"
    KVORUM_AUTH__ADMIN_PASSWORD_FILE: ""

services:
  secret:
    command: [generate, secret, /secrets/cluster]

  kvorum-1: *older
  kvorum-2: *older
  kvorum-3: *older

# Serves clients without a login while the cluster has no users. Apply it over compose.yaml to upgrade a
# cluster below feature level 3. See src/docs/upgrade.md.

x-anonymous: &anonymous
  environment:
    KVORUM_AUTH__ENABLED: "false"
    KVORUM_AUTH__ALLOW_ANONYMOUS: "true"

services:
  kvorum-1: *anonymous
  kvorum-2: *anonymous
  kvorum-3: *anonymous
  kvorum-4: *anonymous
  kvorum-5: *anonymous

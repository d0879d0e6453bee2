# The two sources of the image in compose.yaml. The variable KVORUM_IMAGE selects the second.

services:
  # Never pulled, because `kvorum` on Docker Hub is not this program.
  image:
    image: kvorum
    pull_policy: never
    build: &build
      context: ..
      dockerfile: docker/Dockerfile
      # Both profiles build the same tag, so a change of this variable needs `docker compose build`.
      args:
        PROFILE: ${KVORUM_PROFILE:-release}

  # Compose takes a local image, or else pulls it, or else builds it.
  named-image:
    image: ${KVORUM_IMAGE:-}
    pull_policy: missing
    build: *build

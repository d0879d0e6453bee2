# The two sources of the image in compose.yaml. The variable KVORUM_IMAGE selects the second.

services:
  # Never pulled, because `kvorum` on Docker Hub is not this program.
  image:
    image: kvorum
    pull_policy: never
    build:
      context: ..
      dockerfile: docker/Dockerfile

  # Never built, because Compose would follow a failed pull with a build under the published name.
  named-image:
    image: ${KVORUM_IMAGE:-}
    pull_policy: missing

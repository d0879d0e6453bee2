# backups.py creates the network, because its bucket must outlast `docker compose down`.

networks:
  default:
    name: ${COMPOSE_PROJECT_NAME}
    external: true

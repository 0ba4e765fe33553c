# Redis, as `flyrpc databases add redis` deploys it. The app's secret REDIS_PASSWORD is the password.
services:
  redis:
    image: redis:8.2
    restart: always
    command: [redis-server, --appendonly, "yes", --requirepass, "${REDIS_PASSWORD:?}"]
    environment:
      REDISCLI_AUTH: ${REDIS_PASSWORD:?}
    volumes:
      - data:/data
    healthcheck:
      # redis-cli also exits 0 if the server answers with an error.
      test: [CMD-SHELL, 'test "$$(redis-cli ping)" = PONG']
      interval: 10s
      start_period: 2m
    mem_reservation: 64m
    stop_grace_period: 1m
    x-flylight:
      link_ports: [6379]
volumes:
  data:

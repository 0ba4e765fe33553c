services:
  worker:
    image: bench:1
    command: [sh, -c, "redis-cli -h ${LAN} lpush started 1 && exec sleep 86400"]
    stop_signal: SIGKILL
    deploy:
      replicas: ${REPLICAS}

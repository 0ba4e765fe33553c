# PostgreSQL, as `flyrpc databases add postgres` deploys it. The app's secret POSTGRES_PASSWORD is the password.
services:
  postgres:
    # The tag also names the Debian release, because another C library may sort indexed text differently.
    image: postgres:17-trixie
    restart: always
    environment:
      POSTGRES_USER: app
      POSTGRES_DB: app
      PGUSER: app
      PGDATA: /var/lib/postgresql/data
    volumes:
      - data:/var/lib/postgresql/data
    healthcheck:
      # During its first start, the server does not listen on TCP until the database exists.
      test: [CMD, pg_isready, -q, -h, 127.0.0.1]
      interval: 10s
      start_period: 2m
    mem_reservation: 256m
    shm_size: 256m
    stop_grace_period: 1m
    x-flylight:
      link_ports: [5432]
volumes:
  data:

x-app: &app
  image: python:3
  working_dir: /app
  volumes:
    - ./app.py:/app/app.py:ro
    - ./uploads:/uploads
  depends_on:
    db: {condition: service_healthy}
    redis: {condition: service_started}
    cache: {condition: service_started}
  restart: always

services:
  web:
    <<: *app
    command: python3 app.py serve
    ports: ["80:8000"]

  worker:
    <<: *app
    command: python3 app.py work

  db:
    image: postgres:15
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db-password
    secrets: [db-password]
    volumes: [db:/var/lib/postgresql/data]
    healthcheck:
      test: pg_isready -h localhost -U postgres
      interval: 5s
      retries: 10
    restart: always

  redis:
    image: redis:7
    command: --protected-mode no --appendonly yes
    volumes: [redis:/data]
    restart: always

  cache:
    image: cache:1
    restart: always

volumes:
  db:
  redis:

secrets:
  db-password:
    file: db-password.txt

x-app: &app
  image: shop-app
  environment:
    DATABASE_PASSWORD_FILE: /run/secrets/db-password
    RELEASE: ${RELEASE:?}
  secrets: [db-password]
  networks: [back]

services:
  web:
    <<: *app
    build:
      context: .
      target: production
      args: [GREETING=hello]
    ports: ["80:8000"]
    volumes:
      - ./uploads:/uploads
      - ./motto.txt:/etc/shop/motto.txt:ro
    healthcheck:
      test: [CMD, python3, -c, "import socket; socket.create_connection(('localhost', 8000))"]
      interval: 5s
    depends_on:
      migrate: {condition: service_completed_successfully}
      cache: {condition: service_started}
    restart: unless-stopped

  worker:
    <<: *app
    command: python3 shop.py work
    depends_on:
      migrate: {condition: service_completed_successfully}
    restart: on-failure

  migrate:
    <<: *app
    command: python3 shop.py migrate
    depends_on:
      db: {condition: service_healthy}

  db:
    image: postgres:15
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db-password
      TZ: ${TZ:-UTC}
    secrets: [db-password]
    volumes: [db_data:/var/lib/postgresql/data]
    healthcheck:
      test: pg_isready -h localhost -U postgres
      interval: 5s
      retries: 10
    networks: [back]
    restart: always

  cache:
    image: redis:7
    command: --protected-mode no --appendonly yes --appendfsync always
    environment:
      TZ: ${TZ:-UTC}
    networks:
      back: {aliases: [redis]}
    restart: always

networks:
  back:

volumes:
  db_data:

secrets:
  db-password:
    file: db-password.txt

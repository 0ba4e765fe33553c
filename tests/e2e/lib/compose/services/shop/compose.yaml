# No service has a restart policy, so one that starts too early stays down.
x-httpd: &httpd
  image: busybox:1
  init: true
  command: sh -c 'echo "$$ANSWER" >/tmp/index.html && exec httpd -f -p 80 -h /tmp'
x-quick: &quick
  interval: 500ms
  retries: 120

services:
  web:
    <<: *httpd
    command: sh -c 'wget -qO /tmp/runs db:5432/runs && echo "$$ANSWER" >/tmp/index.html && exec httpd -f -p 80 -h /tmp'
    environment: {ANSWER: "${WEB:-web}"}
    healthcheck: {<<: *quick, test: [CMD, nc, -z, 127.0.0.1, "80"]}
    ports: ["8085:80"]
    networks: [front, back]
    links: ["db:database"]
    depends_on:
      db: {condition: service_healthy}
      migrate: {condition: service_completed_successfully}
      flaky: {condition: service_completed_successfully, required: false}
  db:
    <<: *httpd
    command: sh -c 'sleep 2 && echo "$$ANSWER" >/data/index.html && exec httpd -f -p 5432 -h /data'
    environment: {ANSWER: "${DB:-shop-db}"}
    container_name: Shop_Database
    healthcheck: {<<: *quick, test: [CMD, nc, -z, db, "5432"]}
    volumes: [data:/data]
    networks:
      back: {aliases: [store.example.org]}
  migrate:
    image: busybox:1
    command: sh -c 'nc -z db 5432 && [ "${MIGRATE:-ok}" = ok ] && echo ran >>/data/runs && sync'
    volumes: [data:/data]
    networks: [back]
    depends_on:
      db: {condition: service_healthy}
  flaky:
    image: busybox:1
    command: sh -c 'exit 3'
    restart: on-failure:1
    networks: [back]
  # Each of these two becomes healthy only by reaching the other.
  hen:
    <<: *httpd
    environment: {ANSWER: hen}
    healthcheck: {<<: *quick, test: [CMD, wget, -qO-, egg]}
    deploy: {replicas: 3} # one on each host
    ports: ["8086:80"]
    networks: [front]
  egg:
    <<: *httpd
    # While it stops during a shutdown, web is already down and db is still healthy.
    command: sh -c 'echo egg >/tmp/index.html; trap "sleep 5; exit" TERM; httpd -f -p 80 -h /tmp & wait'
    healthcheck: {<<: *quick, test: [CMD, wget, -qO-, hen]}
    ports: ["127.0.0.1:8087:80"]
    networks: [front]
    depends_on:
      hen: {condition: service_started, restart: true}

networks:
  front:
  back: {internal: true}
volumes:
  data:

# MariaDB, as `flyrpc databases add mariadb` deploys it. The app's secrets MARIADB_PASSWORD and MARIADB_ROOT_PASSWORD are the
# passwords.
services:
  mariadb:
    image: mariadb:11.4
    restart: always
    environment:
      MARIADB_USER: app
      MARIADB_DATABASE: app
      MARIADB_ROOT_HOST: localhost
      MARIADB_AUTO_UPGRADE: "1"
    volumes:
      - data:/var/lib/mysql
    healthcheck:
      test: [CMD, healthcheck.sh, --connect, --innodb_initialized]
      interval: 10s
      start_period: 2m
    mem_reservation: 256m
    stop_grace_period: 1m
    x-flylight:
      link_ports: [3306]
volumes:
  data:

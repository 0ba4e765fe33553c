services:
  wordpress:
    image: wordpress:6
    restart: always
    ports:
      - 8080:80
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD: ${DB_PASSWORD:-secret}
      WORDPRESS_DB_NAME: blog
      TZ: UTC
    volumes:
      - wordpress:/var/www/html
    depends_on:
      db:
        condition: service_healthy

  db:
    image: mariadb:10
    restart: always
    command: --innodb-buffer-pool-size=32M
    environment:
      MARIADB_DATABASE: blog
      MARIADB_USER: blog
      MARIADB_PASSWORD: ${DB_PASSWORD:-secret}
      TZ: UTC
    healthcheck:
      test: ["CMD-SHELL", "mariadb -h 127.0.0.1 -u$$MARIADB_USER -p$$MARIADB_PASSWORD -e 'select 1'"]
      interval: 2s
      start_period: 2m
    volumes:
      - db:/var/lib/mysql

volumes:
  wordpress:
  db:

services:
  php:
    image: php:8-fpm
    restart: unless-stopped
    environment:
      RELEASE: ${RELEASE}
    volumes:
      - site_files:/var/www/html
      - socket:/run/php
      - ./public/note.php:/var/www/html/note.php:ro
  web:
    image: nginx:1
    restart: unless-stopped
    environment:
      RELEASE: ${RELEASE}
    ports:
      - "8080:80"
    volumes:
      - site_files:/var/www/html:ro
      - socket:/run/php
      - ./nginx/nginx.conf:/etc/nginx/nginx.conf:ro

volumes:
  site_files:
  socket:

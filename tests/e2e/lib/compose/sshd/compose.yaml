services:
  sshd:
    image: example/sshd:1
    restart: unless-stopped
    environment:
      AUTHORIZED_KEY: ${AUTHORIZED_KEY:?}
      REVISION: "1"
    ports:
      - "2222:22"
    volumes:
      - home:/home
      - host_keys:/etc/ssh/keys
    tmpfs:
      - /run
    stop_grace_period: 3s
    healthcheck:
      test: ["CMD", "sv", "check", "/etc/service/sshd"]
      interval: 1s

volumes:
  home:
  host_keys:

services:
  db:
    image: tools:1
    stop_signal: SIGINT
    command:
      - sh
      - -ec
      - |
        chown postgres /data
        as="setpriv --reuid postgres --regid postgres --clear-groups"
        $$as initdb -D /data/pg --no-sync --auth reject
        echo 'host all all samenet trust' >/data/pg/pg_hba.conf
        exec $$as postgres -D /data/pg -h '*' -k /tmp
    ports: ["5432:5432"]
    volumes: ["db:/data"]
  client:
    image: tools:1
    init: true
    command: sleep infinity
    volumes: ["client:/data"]
volumes: {db: {}, client: {}}

/* Nodes and clients give the same advice for making a node a host. A packaged node runs as its own
 * user, so its state directory would refuse a `flynode run` by root. */
#ifndef FLY_PROTO_MODEL_HOST_HOST_ADVICE_H
#define FLY_PROTO_MODEL_HOST_HOST_ADVICE_H

#define HOST_ADVICE                                                                                \
    "set \"host\": true in /etc/flylight/flynode.json, and run `sudo systemctl restart flynode`; " \
    "without the package, use `flynode run --host` as root"

#endif

/* device_wire - devices, and counts of them, in the messages between nodes. */
#ifndef FLY_NODE_CLUSTER_PEERS_DEVICE_WIRE_H
#define FLY_NODE_CLUSTER_PEERS_DEVICE_WIRE_H

#include "fly/v1/slice.pb-c.h"
#include "proto/model/placement.h"

struct devices_message {
    Fly__V1__DeviceKinds pb;
    Fly__V1__DeviceKind *pointers[FLY_DEVICE_KINDS_MAX];
    Fly__V1__DeviceKind kinds[FLY_DEVICE_KINDS_MAX];
    char names[FLY_DEVICE_KINDS_MAX][FLY_DEVICE_KIND_SIZE];
};

/* Both return a message within `m`, which borrows nothing else. */
Fly__V1__DeviceKinds *devices_message_fill(struct devices_message *m, const struct devices *d);
Fly__V1__DeviceKinds *device_counts_message_fill(struct devices_message *m,
                                                 const struct device_counts *counts);

/* For both, NULL is an empty set. False: the message is invalid. */
bool devices_message_read(const Fly__V1__DeviceKinds *pb, struct devices *out);
bool device_counts_message_read(const Fly__V1__DeviceKinds *pb, struct device_counts *out);

#endif

/*
 * netlink - builds one request to the kernel, and reads its acknowledgement. Source: netlink(7).
 * Shell; never waits.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_NETLINK_H
#define FLY_NODE_RUNTIME_KEEPER_NET_NETLINK_H

#include <linux/netlink.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { NETLINK_NEW = NLM_F_CREATE | NLM_F_EXCL, NETLINK_SET = NLM_F_CREATE | NLM_F_REPLACE };

struct netlink_request {
    struct nlmsghdr head;
    uint8_t body[240];
};

struct netlink_request netlink_begin(uint16_t type, uint16_t flags, const void *body, size_t size);
void netlink_append(struct netlink_request *r, const void *data, size_t size);
void netlink_put(struct netlink_request *r, uint16_t type, const void *data, size_t size);
void netlink_put_number(struct netlink_request *r, uint16_t type, uint32_t number);
/* What is put between these two calls becomes the value of the attribute. */
size_t netlink_open_nest(struct netlink_request *r, uint16_t type);
void netlink_close_nest(struct netlink_request *r, size_t nest);
/* False: errno. Creating what exists already succeeds. */
bool netlink_submit(int netlink, const struct netlink_request *r);

#endif

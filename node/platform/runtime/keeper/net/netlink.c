#include "node/platform/runtime/keeper/net/netlink.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/check.h"

void netlink_append(struct netlink_request *r, const void *data, size_t size)
{
    const size_t at = r->head.nlmsg_len - sizeof r->head;

    FLY_CHECK(at + NLMSG_ALIGN(size) <= sizeof r->body);
    memcpy(r->body + at, data, size);
    r->head.nlmsg_len += (uint32_t)NLMSG_ALIGN(size);
}

struct netlink_request netlink_begin(uint16_t type, uint16_t flags, const void *body, size_t size)
{
    struct netlink_request r = {.head = {.nlmsg_len = sizeof r.head,
                                         .nlmsg_type = type,
                                         .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags}};

    netlink_append(&r, body, size);
    return r;
}

void netlink_put(struct netlink_request *r, uint16_t type, const void *data, size_t size)
{
    const struct nlattr attribute = {(uint16_t)(sizeof attribute + size), type};

    netlink_append(r, &attribute, sizeof attribute);
    netlink_append(r, data, size);
}

void netlink_put_number(struct netlink_request *r, uint16_t type, uint32_t number)
{
    netlink_put(r, type, &number, sizeof number);
}

size_t netlink_open_nest(struct netlink_request *r, uint16_t type)
{
    const size_t nest = r->head.nlmsg_len;

    netlink_put(r, type, "", 0);
    return nest;
}

void netlink_close_nest(struct netlink_request *r, size_t nest)
{
    const uint16_t size = (uint16_t)(r->head.nlmsg_len - nest);

    memcpy(r->body + (nest - sizeof r->head), &size, sizeof size);
}

/* The kernel replies during send(). */
bool netlink_submit(int netlink, const struct netlink_request *r)
{
    struct {
        struct nlmsghdr head;
        struct nlmsgerr body;
    } reply;

    if (send(netlink, r, r->head.nlmsg_len, 0) < 0 ||
        recv(netlink, &reply, sizeof reply, 0) != (ssize_t)sizeof reply) {
        return false;
    }
    errno = -reply.body.error;
    return errno == 0 || errno == EEXIST;
}

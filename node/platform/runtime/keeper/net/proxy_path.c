#include "node/platform/runtime/keeper/net/proxy_path.h"

#include <string.h>

#include "node/platform/runtime/keeper/net/localhost.h"
#include "node/platform/runtime/keeper/net/routes.h"

enum { PROXY_TABLE = 110 };

_Static_assert(PRIVATE_SUBNET + PRIVATE_REPLICAS_FIRST + PRIVATE_REPLICAS <= PROXY_HIGH_PORT_CALLER,
               "no replica has this address");

static uint32_t shown_address(const char *text)
{
    const union ip_address parsed = source_parse(text);

    return ntohl(source_in_family(AF_INET, &parsed).v4.sin_addr.s_addr);
}

uint32_t proxy_path_web_caller(const char *bind)
{
    return strchr(bind, ':') == NULL ? shown_address(bind) : 0;
}

bool proxy_path_route_replies(int netlink, uint32_t device, uint32_t own, const char *bind,
                              uint16_t web_port)
{
    const struct route back = {.device = device, .gateway = PRIVATE_GATEWAY, .table = PROXY_TABLE};
    const struct route_replies web = {own, proxy_path_web_caller(bind), web_port, web_port};
    const struct route_replies other = {own, shown_address(""), 1, PROXY_HIGH_PORT - 1};
    const struct route_replies keeper = {LOCALHOST_KEEPER, 0, 1, PROXY_HIGH_PORT - 1};
    /* The kernel's rules cannot name the last port. */
    const bool has_web = web.to != 0 && web_port != 0 && web_port != UINT16_MAX;

    return routes_set(netlink, &back) && routes_add_reply_rule(netlink, &other, PROXY_TABLE) &&
           routes_add_reply_rule(netlink, &keeper, PROXY_TABLE) &&
           (!has_web || routes_add_reply_rule(netlink, &web, PROXY_TABLE));
}

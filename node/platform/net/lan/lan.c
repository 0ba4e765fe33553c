#include "node/platform/net/lan/lan.h"

#include <stdlib.h>

#include "node/platform/net/lan/floating_client.h"
#include "node/platform/net/lan/interface.h"
#include "node/platform/net/lan/responder.h"
#include "proto/base/check.h"

/* Edges answer in the order of their addresses. An edge that lacks port 80 answers last, because
 * http://NAME.local/ would reach another program there. */
enum { RANK_MS = 30, RANK_MAX = 4, FALLBACK_MS = 250, HTTP_PORT = 80 };

struct lan {
    const struct directory *directory;
    struct mdns_address own;
    struct responder *responder;      /* NULL: off */
    struct floating_client *floating; /* NULL: off */
    struct mdns_name *names;
    uint32_t count;
    uint16_t port;
};

enum fly_status lan_create(struct lan **out, const struct lan_config *config,
                           struct fly_error *error)
{
    struct lan lan = {.directory = config->directory};
    struct config_address address = {.loopback = true};

    *out = NULL;
    FLY_CHECK(interface_parse_address(config->address, &lan.own) &&
              config_host_parse(config->address, &address));
    if (config->floating[0] != '\0' &&
        floating_client_create(&lan.floating, &lan.own, config->floating, config->moved, error) !=
            FLY_OK) {
        return error->status;
    }
    if (config->mdns && !address.loopback) {
        lan.responder = responder_create(&lan.own);
    }
    if (lan.responder != NULL || lan.floating != NULL) {
        *out = malloc(sizeof lan);
        FLY_CHECK(*out != NULL);
        **out = lan;
    }
    return FLY_OK;
}

void lan_destroy(struct lan *lan)
{
    if (lan == NULL) {
        return;
    }
    if (lan->responder != NULL) {
        responder_destroy(lan->responder);
    }
    if (lan->floating != NULL) {
        floating_client_destroy(lan->floating);
    }
    free(lan->names);
    free(lan);
}

static void send_names(const struct lan *lan)
{
    if (lan->responder != NULL) {
        responder_set_names(lan->responder, lan->names, lan->port != 0 ? lan->count : 0);
    }
}

void lan_publish(struct lan *lan, const struct mdns_name *names, uint32_t count)
{
    const size_t size = count * sizeof *names;

    if (lan == NULL ||
        (count == lan->count && (size == 0 || memcmp(names, lan->names, size) == 0))) {
        return;
    }
    free(lan->names);
    lan->names = malloc(size + 1);
    FLY_CHECK(lan->names != NULL);
    if (size > 0) {
        memcpy(lan->names, names, size);
    }
    lan->count = count;
    send_names(lan);
}

static struct mdns_address address_of(const struct gossip_member *member)
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    const uint8_t *ip = member->meta.address.ip;
    struct mdns_address address = {.size = memcmp(ip, mapped, sizeof mapped) == 0 ? 4 : 16};

    memcpy(address.bytes, ip + sizeof address.bytes - address.size, address.size);
    return address;
}

void lan_members(struct lan *lan)
{
    struct mdns_address siblings[DIRECTORY_MEMBERS_MAX];
    uint32_t count = 0;
    int64_t rank = 0;

    if (lan == NULL || lan->responder == NULL) {
        return;
    }
    for (uint32_t i = 0; i < lan->directory->member_count; i++) {
        const struct gossip_member *member = &lan->directory->members[i];
        if (!member->self && (member->meta.roles & NODE_ROLE_EDGE) != 0) {
            siblings[count] = address_of(member);
            rank += rank < RANK_MAX && member->state == GOSSIP_ALIVE &&
                    memcmp(siblings[count].bytes, lan->own.bytes, lan->own.size) < 0;
            count++;
        }
    }
    responder_set_siblings(lan->responder, siblings, count,
                           rank * RANK_MS +
                               (lan->port == HTTP_PORT || count == 0 ? 0 : FALLBACK_MS));
}

void lan_tick(struct lan *lan, uint16_t port, int64_t now_ms)
{
    if (lan != NULL && port != lan->port) {
        lan->port = port;
        lan_members(lan);
        send_names(lan);
    }
    if (lan != NULL && lan->floating != NULL) {
        floating_client_tick(lan->floating, port != 0, now_ms);
    }
}

int64_t lan_deadline(const struct lan *lan)
{
    return lan != NULL && lan->floating != NULL ? floating_client_deadline(lan->floating)
                                                : INT64_MAX;
}

enum mdns_state lan_name(const struct lan *lan, const char *name)
{
    return lan != NULL && lan->responder != NULL ? responder_find(lan->responder, name)
                                                 : MDNS_ABSENT;
}

const char *lan_problem(const struct lan *lan)
{
    return lan != NULL && lan->floating != NULL ? floating_client_problem(lan->floating) : "";
}

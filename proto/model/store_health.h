/* store_health - a fly.v1.StoreHealth that owns its texts. */
#ifndef FLY_PROTO_MODEL_STORE_HEALTH_H
#define FLY_PROTO_MODEL_STORE_HEALTH_H

#include "fly/v1/common.pb-c.h"
#include "proto/model/placement.h"

#define STORE_STATE(name) FLY__V1__STORE_STATE__STORE_##name

struct store_health {
    Fly__V1__StoreState state;
    char last_member[FLY_NAME_SIZE];
    char outdated_nodes[4 * FLY_NAME_SIZE];
    char newer_nodes[4 * FLY_NAME_SIZE];
    bool full;
    char full_nodes[4 * FLY_NAME_SIZE];
    bool external;
    char own_side[4 * FLY_NAME_SIZE];
    char other_side[4 * FLY_NAME_SIZE];
};

/* The message borrows the texts. */
static inline Fly__V1__StoreHealth store_health_message(struct store_health *health)
{
    Fly__V1__StoreHealth message = FLY__V1__STORE_HEALTH__INIT;

    message.state = health->state;
    message.last_member = health->last_member;
    message.outdated_nodes = health->outdated_nodes;
    message.newer_nodes = health->newer_nodes;
    message.full = health->full;
    message.full_nodes = health->full_nodes;
    message.external = health->external;
    message.own_side = health->own_side;
    message.other_side = health->other_side;
    return message;
}

/* `message` may be NULL: the state is then unknown. */
static inline struct store_health store_health_read(const Fly__V1__StoreHealth *message)
{
    struct store_health health = {.state = STORE_STATE(UNKNOWN)};

    if (message != NULL) {
        health.state = message->state;
        (void)fly_copy_string(health.last_member, sizeof health.last_member, message->last_member);
        (void)fly_copy_string(health.outdated_nodes, sizeof health.outdated_nodes,
                              message->outdated_nodes);
        (void)fly_copy_string(health.newer_nodes, sizeof health.newer_nodes, message->newer_nodes);
        health.full = message->full;
        (void)fly_copy_string(health.full_nodes, sizeof health.full_nodes, message->full_nodes);
        health.external = message->external;
        (void)fly_copy_string(health.own_side, sizeof health.own_side, message->own_side);
        (void)fly_copy_string(health.other_side, sizeof health.other_side, message->other_side);
    }
    return health;
}

#endif

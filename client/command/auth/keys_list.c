/* flyrpc keys list - the cluster's keys, the nodes that hold them, and the revoked nodes. */
#include <stdio.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/keys.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static void append(json_t *array, json_t *value)
{
    FLY_CHECK(json_array_append_new(array, value) == 0);
}

static json_t *shape_keys(Fly__V1__ClusterKey *const *keys, size_t count)
{
    json_t *array = json_array();
    char created[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < count; i++) {
        fly_time_format(keys[i]->created_at_ms, created);
        append(array, json_pack("{s:o,s:o,s:s,s:b}", "id", shape_text(keys[i]->id), "state",
                                shape_text(keys[i]->state), "created_at", created, "exposed",
                                keys[i]->exposed));
    }
    return array;
}

static json_t *shape_list(const Fly__V1__ListKeysReply *list)
{
    json_t *nodes = json_array();
    json_t *revoked = json_array();
    char when[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < list->n_nodes; i++) {
        const Fly__V1__KeyNode *n = list->nodes[i];
        append(nodes, json_pack("{s:o,s:o,s:b,s:b,s:b,s:b,s:b,s:b}", "id", shape_text(n->id),
                                "name", shape_text(n->name), "alive", n->alive, "outdated",
                                n->outdated, "current", n->current, "admits", n->admits,
                                "has_token_key", n->has_token_key, "has_ca_key", n->has_ca_key));
    }
    for (size_t i = 0; i < list->n_revoked; i++) {
        const Fly__V1__RevokedNode *n = list->revoked[i];
        fly_time_format(n->revoked_at_ms, when);
        append(revoked,
               json_pack("{s:o,s:o,s:s,s:b}", "id", shape_text(n->id), "name", shape_text(n->name),
                         "revoked_at", when, "held_keys", n->held_keys));
    }
    return json_pack("{s:o,s:o,s:o,s:o}", "gossip_keys",
                     shape_keys(list->gossip_keys, list->n_gossip_keys), "token_keys",
                     shape_keys(list->token_keys, list->n_token_keys), "nodes", nodes, "revoked",
                     revoked);
}

static void add_keys(struct table *table, const char *kind, Fly__V1__ClusterKey *const *keys,
                     size_t count)
{
    char created[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < count; i++) {
        fly_time_format(keys[i]->created_at_ms, created);
        FLY_CHECK(
            table_add(table, (const char *const[]){kind, keys[i]->state, created,
                                                   keys[i]->exposed ? "yes" : "no", keys[i]->id}));
    }
}

static void put_nodes(const Fly__V1__ListKeysReply *list)
{
    static const struct table_column columns[] = {{"NODE", false},
                                                  {"STATE", false},
                                                  {"ADMITS", false},
                                                  {"TOKEN KEY", false},
                                                  {"CA KEYS", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_RANK(table, "ADMITS", "TOKEN KEY", "CA KEYS");
    for (size_t i = 0; i < list->n_nodes; i++) {
        const Fly__V1__KeyNode *n = list->nodes[i];
        const char *state = !n->alive ? "down" : n->current ? "current" : "differs";
        FLY_CHECK(table_add(table, (const char *const[]){n->name, state, n->admits ? "yes" : "-",
                                                         n->has_token_key ? "yes" : "-",
                                                         n->has_ca_key ? "yes" : "-"}));
    }
    table_finish(table, stdout);
}

static void put_revoked(const Fly__V1__ListKeysReply *list)
{
    static const struct table_column columns[] = {
        {"REVOKED NODE", false}, {"AT", false}, {"HELD KEYS", false}, {"ID", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char when[FLY_TIME_TEXT_SIZE];

    TABLE_RANK(table, "AT", "ID");
    table_set_content(table, "AT", TABLE_TIMES);
    for (size_t i = 0; i < list->n_revoked; i++) {
        const Fly__V1__RevokedNode *n = list->revoked[i];
        fly_time_format(n->revoked_at_ms, when);
        FLY_CHECK(table_add(table, (const char *const[]){n->name[0] != '\0' ? n->name : "-", when,
                                                         n->held_keys ? "yes" : "no", n->id}));
    }
    table_finish(table, stdout);
}

static void put_list(const Fly__V1__ListKeysReply *list)
{
    static const struct table_column columns[] = {
        {"KEY", false}, {"STATE", false}, {"CREATED", false}, {"EXPOSED", false}, {"ID", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_RANK(table, "CREATED", "ID");
    table_set_content(table, "CREATED", TABLE_TIMES);
    add_keys(table, "gossip", list->gossip_keys, list->n_gossip_keys);
    add_keys(table, "token", list->token_keys, list->n_token_keys);
    table_finish(table, stdout);
    (void)putchar('\n');
    put_nodes(list);
    if (list->n_revoked > 0) {
        (void)putchar('\n');
        put_revoked(list);
    }
}

COMMAND_MAIN(command_keys_list)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster keys list",
        .doc =
            "Shows the cluster's keys, the nodes that hold them, and the revoked nodes.\v"
            "A key is exposed if a revoked node knew it. Needs a token with scope read or admin.",
    };
    const Fly__V1__ListKeysRequest request = FLY__V1__LIST_KEYS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_try(&command, &rpc_keys_list, &request.base, &reply, &failure) != FLY_OK) {
        command_explain_old(&command, &failure);
        code = command_fail(&command, &failure);
    } else if (command.json) {
        command_put_json(shape_list((const Fly__V1__ListKeysReply *)reply.message));
    } else {
        put_list((const Fly__V1__ListKeysReply *)reply.message);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

#include "client/command/vm/images_cache.h"

#include <stdio.h>

#include "client/cli/absent_peer.h"
#include "client/cli/command.h"
#include "client/cli/print.h"
#include "client/lib/app_output/shape_build_cache.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { KEY_DELETE = 0x200, KEY_ALL };

struct cache_options {
    bool deletes;
    bool all;
};

static void take(int key, const char *value, void *user)
{
    struct cache_options *given = user;

    (void)value;
    given->deletes = given->deletes || key == KEY_DELETE;
    given->all = given->all || key == KEY_ALL;
}

static void put_table(const Fly__V1__BuildCachesReply *reply)
{
    static const struct table_column columns[] = {{"USER", false},
                                                  {"SIZE", true},
                                                  {"MACHINE", false},
                                                  {"REGION", false},
                                                  {"LAST USE", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char size[FLY_TIME_TEXT_SIZE];
    char used[FLY_TIME_TEXT_SIZE];

    TABLE_RANK(table, "MACHINE", "LAST USE", "REGION");
    table_set_content(table, "LAST USE", TABLE_TIMES);
    for (size_t i = 0; i < reply->n_caches; i++) {
        const Fly__V1__BuildCache *cache = reply->caches[i];
        fly_size_format(cache->bytes, size);
        fly_time_format(cache->used_at_ms, used);
        FLY_CHECK(table_add(table, (const char *const[]){cache->subject, size, cache->machine,
                                                         cache->region,
                                                         cache->busy ? "building now" : used}));
    }
    table_finish(table, stdout);
}

static int report(const struct command *command, const Fly__V1__BuildCachesReply *reply,
                  bool deleted)
{
    const size_t left = deleted ? reply->n_caches : 0;
    char size[FLY_TIME_TEXT_SIZE];

    if (command->json) {
        command_put_json(shape_build_caches(&reply->base));
    } else if (deleted) {
        fly_size_format(reply->freed_bytes, size);
        command_put_line("freed", size);
    } else {
        put_table(reply);
    }
    for (size_t i = 0; i < left; i++) {
        const Fly__V1__BuildCache *cache = reply->caches[i];
        command_say(command, "the cache of %.63s on %.63s stays: %s", cache->subject,
                    cache->machine,
                    cache->busy ? "a build is using it" : "the host cannot delete it");
    }
    for (size_t i = 0; i < reply->n_unreachable; i++) {
        command_say(command, "incomplete result: host %.63s does not answer",
                    reply->unreachable[i]);
    }
    command_say_absent(command, reply->absent, reply->n_absent, "caches are");
    return left + reply->n_unreachable > 0 ? EXIT_TRY_AGAIN : EXIT_DONE;
}

int images_cache(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"delete", KEY_DELETE, NULL, 0, "Delete the caches; needs scope run", 0},
        {"all", KEY_ALL, NULL, 0, "Include the caches of all users; needs scope admin", 0},
        {0},
    };
    struct cache_options given = {.deletes = false};
    const struct command_spec spec = {
        .name = "flyrpc images cache",
        .doc = "Lists or deletes your build caches on the hosts.\v"
               "A cache has the base images and steps of the Dockerfiles that a host has built for "
               "you. After a deletion, the next build pulls its base images again.",
        .example = "--delete",
        .options = options,
        .take = take,
        .user = &given};
    Fly__V1__BuildCachesRequest request = FLY__V1__BUILD_CACHES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.all = given.all;
    if (command_call(&command,
                     given.deletes ? &rpc_edge_delete_build_caches : &rpc_edge_build_caches,
                     &request.base, given.deletes, &reply, &code) == FLY_OK) {
        code = report(&command, (const Fly__V1__BuildCachesReply *)reply.message, given.deletes);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

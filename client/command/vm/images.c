/* flyrpc images - what hosts keep of images, and how to have back the room that no VM needs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/absent_peer.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/vm/images_cache.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static int by_name(const void *x, const void *y)
{
    const Fly__V1__HostImage *a = *(const Fly__V1__HostImage *const *)x;
    const Fly__V1__HostImage *b = *(const Fly__V1__HostImage *const *)y;
    int order = strcmp(a->name, b->name);

    return order != 0 ? order : strcmp(a->machine, b->machine);
}

static void put_json(const Fly__V1__ImagesReply *reply)
{
    for (size_t i = 0; i < reply->n_images; i++) {
        const Fly__V1__HostImage *image = reply->images[i];
        char used[FLY_TIME_TEXT_SIZE];
        fly_time_format(image->used_at_ms, used);
        command_put_json_element(
            json_pack("{s:o, s:o, s:o, s:I, s:I, s:s}", "name", shape_text(image->name), "machine",
                      shape_text(image->machine), "region", shape_text(image->region), "bytes",
                      (json_int_t)image->bytes, "vms", (json_int_t)image->vms, "used_at", used),
            i);
    }
    command_end_json_elements(reply->n_images);
}

static void put_table(const Fly__V1__ImagesReply *reply)
{
    static const struct table_column columns[] = {{"IMAGE", false},   {"SIZE", true},
                                                  {"MACHINE", false}, {"REGION", false},
                                                  {"VMS", true},      {"LAST USE", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_RANK(table, "SIZE", "MACHINE", "VMS", "LAST USE", "REGION");
    table_set_content(table, "LAST USE", TABLE_TIMES);
    for (size_t i = 0; i < reply->n_images; i++) {
        const Fly__V1__HostImage *image = reply->images[i];
        char size[FLY_TIME_TEXT_SIZE];
        char vms[16];
        char used[FLY_TIME_TEXT_SIZE];
        fly_size_format(image->bytes, size);
        (void)snprintf(vms, sizeof vms, "%u", image->vms);
        fly_time_format(image->used_at_ms, used);
        FLY_CHECK(table_add(table, (const char *const[]){image->name, size, image->machine,
                                                         image->region, vms, used}));
    }
    table_finish(table, stdout);
}

static void put_freed(const struct command *command, const Fly__V1__ImagesReply *reply)
{
    char size[FLY_TIME_TEXT_SIZE];

    fly_size_format(reply->freed_bytes, size);
    if (command->json) {
        command_put_json(json_pack("{s:I}", "freed_bytes", (json_int_t)reply->freed_bytes));
    } else {
        command_put_line("freed", size);
    }
}

static int run(int argc, char **argv, bool prune)
{
    const struct command_spec specs[] = {
        {.name = "flyrpc images list",
         .doc = "Lists the images cached on hosts, and how many VMs use each image.\v"
                "SIZE includes layers that are shared with other images. Needs a token with scope "
                "read."},
        {.name = "flyrpc images prune",
         .doc = "Removes unused image data from all hosts.\v"
                "The next launch of a removed image uploads it again. Data uploaded in the last "
                "minute is kept, because a launch may be about to use it. Needs a token with scope "
                "admin."},
    };
    Fly__V1__ImagesRequest list_request = FLY__V1__IMAGES_REQUEST__INIT;
    Fly__V1__PruneImagesRequest prune_request = FLY__V1__PRUNE_IMAGES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &specs[prune], argc, argv);
    if (command_call(&command, prune ? &rpc_edge_prune_images : &rpc_edge_images,
                     prune ? &prune_request.base : &list_request.base, prune, &reply,
                     &code) == FLY_OK) {
        const Fly__V1__ImagesReply *told = (const Fly__V1__ImagesReply *)reply.message;
        if (told->n_images > 0) {
            qsort(told->images, told->n_images, sizeof(Fly__V1__HostImage *), by_name);
        }
        if (prune) {
            put_freed(&command, told);
        } else {
            command.json ? put_json(told) : put_table(told);
        }
        for (size_t i = 0; i < told->n_unreachable; i++) {
            command_say(&command, "incomplete result: host %.63s does not answer",
                        told->unreachable[i]);
            code = EXIT_TRY_AGAIN;
        }
        command_say_absent(&command, told->absent, told->n_absent, "images are");
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static int list_main(int argc, char **argv)
{
    return run(argc, argv, false);
}

static int prune_main(int argc, char **argv)
{
    return run(argc, argv, true);
}

COMMAND_MAIN(command_images)
{
    static const struct command_entry commands[] = {
        {"list", list_main, "List cached images", NULL},
        {"prune", prune_main, "Remove unused images", NULL},
        {"cache", images_cache, "List or delete build caches", NULL},
    };

    return command_dispatch("flyrpc images", "Manages the images and build caches on hosts.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}

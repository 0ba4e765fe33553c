#include "client/command/reserve/parts.h"

#include <string.h>

#include "proto/base/check.h"

static struct launch_input more[FLY_PARTS_MAX - 1];
static bool is_described; /* the last part has an option */

static void require_description(void)
{
    if (!is_described) {
        command_usage("--and needs a description of machines on both sides, such as --where "
                      "board --and --where tgen");
    }
}

void parts_begin_next(struct launch_input *input)
{
    require_description();
    if (input->more_count == FLY_ARRAY_COUNT(more)) {
        command_usage("--and: a request can have at most %d parts", FLY_PARTS_MAX);
    }
    input->more = more;
    program_init(&more[input->more_count++].program);
    is_described = false;
}

static bool is_of_whole_request(int key)
{
    static const char *const names[] = {"key", "ttl", "wait-for-room", "urgent", "partial"};

    for (const struct argp_option *o = launch_options(); o->name != NULL; o++) {
        for (size_t i = 0; o->key == key && i < FLY_ARRAY_COUNT(names); i++) {
            if (strcmp(o->name, names[i]) == 0) {
                return true;
            }
        }
    }
    return false;
}

void parts_take(int key, const char *value, struct launch_input *input)
{
    const bool of_part = !is_of_whole_request(key);

    is_described = is_described || of_part;
    launch_take(key, value,
                of_part && input->more_count > 0 ? &more[input->more_count - 1] : input);
}

static uint32_t complete_part(struct launch_input *part)
{
    if (part->region[0] == '\0') {
        (void)fly_copy_string(part->region, sizeof part->region, "any");
    }
    part->whole_machine = part->whole_machine ||
                          (part->memory == NULL && part->cores == 0 && part->devices[0] == '\0');
    part->reserves = true;
    launch_check(part);
    return part->count > 0 ? part->count : 1;
}

void parts_complete(struct launch_input *input)
{
    uint32_t total = complete_part(input);

    if (input->more_count == 0) {
        return;
    }
    require_description();
    if (input->partial) {
        command_usage("--and gets all machines or none: omit --partial");
    }
    for (size_t i = 0; i < input->more_count; i++) {
        total += complete_part(&more[i]);
        more[i].name = more[i].name != NULL ? more[i].name : input->name;
        if (more[i].labels[0] == '\0') {
            memcpy(more[i].labels, input->labels, sizeof more[i].labels);
        }
    }
    if (total > FLY_PARTS_VMS_MAX) {
        command_usage("--and: the parts ask for %u VMs, and may have at most %d together", total,
                      FLY_PARTS_VMS_MAX);
    }
}

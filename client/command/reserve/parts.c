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

static void refuse_repeated(const struct launch_input *input)
{
    const char *names[FLY_PARTS_VMS_MAX];
    size_t count = 0;

    for (size_t i = 0; i <= input->more_count; i++) {
        const struct launching_candidates *list = &(i == 0 ? input : &more[i - 1])->candidates;
        for (size_t k = 0; k < list->count; k++) {
            for (size_t other = 0; other < count; other++) {
                if (strcmp(names[other], list->names[k]) == 0) {
                    command_usage("the machine %.63s is named twice", names[other]);
                }
            }
            names[count++] = list->names[k];
        }
    }
}

static bool is_whole(const struct launch_input *part)
{
    return part->whole_machine ||
           (part->memory == NULL && part->cores == 0 && part->devices[0] == '\0');
}

/* A part for each machine keeps their order for a command, and puts one share on each. A booking
 * needs neither, and is told of all machines of a part that are in its way. */
void parts_take_machines(struct launch_input *input, const char *const *words, size_t count,
                         bool books)
{
    const size_t each = books || count > FLY_PARTS_MAX ? REGION_LIST_MAX : 1;
    const struct launch_input common = *input;

    if (input->more_count > 0) {
        command_usage("with --and, name the machine of a part with --candidates");
    }
    if (count == 1) {
        launch_take_machine(input, words[0]);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        struct launch_input one = common;
        launch_take_machine(&one, words[i]);
        if (one.candidates.count > 1) {
            command_usage("give several machines as separate arguments, without commas");
        }
        if (i >= each && i % each == 0) {
            more[input->more_count++] = common;
        }
        struct launch_input *part = i < each ? input : &more[input->more_count - 1];
        memcpy(part->region, one.region, sizeof part->region);
        memcpy(part->candidates.names[part->candidates.count], one.candidates.names[0],
               FLY_NAME_SIZE);
        part->count = (uint32_t)++part->candidates.count;
    }
    if (common.count != 0 || common.partial) {
        command_usage("several machines are all reserved, or none: omit --count and --partial, or "
                      "use --candidates");
    }
    if (each > 1 && !books && !is_whole(&common)) {
        command_usage("shares can be reserved on at most %d named machines", FLY_PARTS_MAX);
    }
    for (size_t i = 0; i < input->more_count; i++) {
        more[i].program.workload.ttl_s = more[i].lease_s = 0; /* only the first part has these */
        more[i].holder = 0;
        more[i].urgent = false;
    }
    input->more = more;
    is_described = true;
    refuse_repeated(input);
}

static uint32_t complete_part(struct launch_input *part)
{
    if (part->region[0] == '\0') {
        (void)fly_copy_string(part->region, sizeof part->region, "any");
    }
    part->whole_machine = is_whole(part);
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

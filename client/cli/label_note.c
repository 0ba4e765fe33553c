#include "client/cli/label_note.h"

#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "proto/model/machine_labels.h"
#include "proto/model/word_list.h"

static bool has_condition_on(const char *where, const char *label)
{
    const size_t size = strcspn(label, "=");
    char condition[WORD_LIST_WORD_SIZE];

    for (const char *at = where; word_list_next(&at, condition);) {
        if (strcspn(condition, "!=") == size && strncmp(condition, label, size) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns false if no further label needs a look. */
static bool look_up(struct command *command, char *label)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.where = label;
    request.limit = 1;
    bool goes_on = command_try_once(command, &rpc_edge_machines, &request.base, &reply);
    if (goes_on) {
        const Fly__V1__ListMachinesReply *list = (const Fly__V1__ListMachinesReply *)reply.message;
        if (list->n_machines > 0 && where_matches_labels(label, list->machines[0]->labels)) {
            command_say(command,
                        "note: --label only labels the VM; to get a machine that has %s, such as "
                        "%s, use --where %s",
                        label, list->machines[0]->name, label);
            goes_on = false;
        }
    }
    rpc_reply_fini(&reply);
    return goes_on;
}

void label_note_say(struct command *command, const char *labels, const char *where)
{
    char label[WORD_LIST_WORD_SIZE];
    char condition[FLY_WHERE_SIZE];
    struct fly_error error;
    bool goes_on = labels[0] != '\0'; /* an empty list has one empty word */

    for (const char *at = labels; goes_on && word_list_next(&at, label);) {
        if (!has_condition_on(where, label) && where_parse(label, condition, &error) == FLY_OK) {
            goes_on = look_up(command, condition);
        }
    }
}

void label_note_unknown_keys(const struct command *command, const char *keys)
{
    if (keys[0] != '\0') {
        command_say(command,
                    "note: no machine has a label with the key%s %s; 'flyrpc machines' shows the "
                    "labels",
                    strchr(keys, ',') != NULL ? "s" : "", keys);
    }
}

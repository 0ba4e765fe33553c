#include "client/apps/trash/deletion.h"

#include <string.h>

#include "client/cli/confirm.h"

#define CHANGE(name) FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_##name
#define KIND(name) FLY__V1__TRASH_KIND__TRASH_KIND_##name

enum { ACTION_SIZE = 64 };

static bool confirm(struct command *command, const struct deletion *d, const char *action,
                    const char *name)
{
    if (d->yes) {
        return true;
    }
    if (d->purge) {
        return command_confirm(command, "%s %s permanently?", action, name);
    }
    return command_confirm_recoverable(command, "%s %s? The trash keeps it for up to 7 days.",
                                       action, name);
}

static void say_entry(const struct command *command, struct deletion *d, const char *what,
                      const Fly__V1__TrashEntry *entry)
{
    if (entry->evicted_ms != 0) {
        command_say(command,
                    "warning: the %s cannot be restored, because machine %s needed its disk space",
                    what, entry->machine);
        return;
    }
    (void)fly_copy_string(d->id, sizeof d->id, entry->id);
    command_say(command, "the %s is in the trash for up to 7 days: flyrpc trash restore %s", what,
                entry->id);
    command_say(command, "to erase it now, run: flyrpc trash empty %s", entry->id);
}

static void say_unknown(const struct command *command, const char *what, enum fly_status status)
{
    command_say(command, "warning: it is not known whether the %s is in the trash, because %s",
                what,
                status == FLY_PERMISSION_DENIED ? "the token lacks the scope read"
                                                : "no answer came: see `flyrpc trash list`");
}

/* --- volumes --- */

void deletion_begin(struct command *command, struct deletion *d, const char *name)
{
    struct rpc_reply reply = {0};
    const Fly__V1__TrashReply *told = d->purge ? NULL : trash_look(command, d->owner, &reply, NULL);
    const Fly__V1__TrashEntry *earlier = trash_newest(told, d->kind, name);

    (void)fly_copy_string(d->earlier_id, sizeof d->earlier_id, earlier != NULL ? earlier->id : "");
    rpc_reply_fini(&reply);
}

bool deletion_confirm_volume(struct command *command, struct deletion *d,
                             const Fly__V1__HostVolume *volume,
                             const Fly__V1__ChangeVolumeRequest *change)
{
    const bool restores = change->change == CHANGE(RESTORE);
    const bool whole = !restores && change->snapshot == 0;
    char action[ACTION_SIZE] = "Remove volume";

    if (!restores && change->change != CHANGE(REMOVE)) {
        return true;
    }
    if (restores) {
        (void)snprintf(action, sizeof action, "Replace the present data of volume");
    } else if (!whole) {
        (void)snprintf(action, sizeof action, "Remove snapshot %u of volume", change->snapshot);
    }
    d->has_data = volume->size_bytes != 0;
    d->kind = whole ? KIND(VOLUME) : KIND(SNAPSHOT);
    d->what = whole ? "volume" : restores ? DELETION_REPLACED : "snapshot";
    (void)fly_copy_string(d->owner, sizeof d->owner, volume->subject);
    deletion_begin(command, d, volume->name);
    return confirm(command, d, action, volume->name);
}

bool deletion_volume_is_gone(const Fly__V1__VolumesReply *before, const Fly__V1__VolumesReply *now)
{
    bool gone = now->n_volumes == 0;

    for (size_t i = 0; gone && i < now->n_unreachable; i++) {
        gone = false;
        for (size_t k = 0; !gone && k < before->n_unreachable; k++) {
            gone = strcmp(now->unreachable[i], before->unreachable[k]) == 0;
        }
    }
    return gone;
}

void deletion_report_volume(struct command *command, struct deletion *d, const char *name)
{
    struct rpc_reply reply = {0};
    enum fly_status status = FLY_OK;

    if (d->purge || !d->has_data) {
        return;
    }
    const Fly__V1__TrashReply *told = trash_look(command, d->owner, &reply, &status);
    const Fly__V1__TrashEntry *entry = trash_newest(told, d->kind, name);
    if (entry != NULL && strcmp(entry->id, d->earlier_id) != 0) {
        say_entry(command, d, d->what, entry);
    } else if (told == NULL || told->n_unreachable > 0) {
        say_unknown(command, d->what, status);
    } else {
        command_say(command,
                    "warning: the %s cannot be restored, because its host could not "
                    "write to its trash; the disk may be full",
                    d->what);
    }
    for (size_t i = 0; d->id[0] == '\0' && told != NULL && i < told->n_unreachable; i++) {
        command_say(command, "host %s does not answer", told->unreachable[i]);
    }
    rpc_reply_fini(&reply);
}

void deletion_recall_volume(struct command *command, const char *owner, const char *name)
{
    struct rpc_reply reply = {0};
    const Fly__V1__TrashEntry *entry =
        trash_newest(trash_look(command, owner, &reply, NULL), KIND(VOLUME), name);

    if (entry != NULL && entry->evicted_ms == 0) {
        command_say(command,
                    "warning: the new volume lacks the data of the removed volume '%s', which is "
                    "in the trash: flyrpc trash restore %s --name NAME",
                    name, entry->id);
    }
    rpc_reply_fini(&reply);
}

/* --- apps --- */

bool deletion_confirm_app(struct command *command, struct deletion *d, const Fly__V1__App *app)
{
    if (d->databases == NULL || d->yes) {
        return confirm(command, d, "Destroy the app", app->name);
    }
    if (d->with_databases) {
        char both[2 * RPC_TEXT_SIZE];
        (void)snprintf(both, sizeof both, "%s and its database %s", app->name, d->databases);
        return confirm(command, d, "Destroy the app", both);
    }
    return command_confirm_or_all(
        command, !d->purge, &d->with_databases,
        "Destroy the app %s%s Type \"all\" to destroy its database %s too.", app->name,
        d->purge ? " permanently?" : "? The trash keeps it for up to 7 days.", d->databases);
}

json_t *deletion_shape(const struct deletion *d, json_t *result)
{
    (void)json_object_set_new(result, "trash_id",
                              d->id[0] != '\0' ? json_string(d->id) : json_null());
    return result;
}

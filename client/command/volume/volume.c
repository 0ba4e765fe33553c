/* flyrpc volume - disks that outlive VMs: where they are, and copies of them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/database_secrets.h"
#include "client/apps/trash/deletion.h"
#include "client/cli/absent_peer.h"
#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/volume/commands.h"
#include "client/command/volume/listing.h"
#include "client/command/volume/old_copies.h"
#include "client/command/volume/shape_volume.h"
#include "client/command/volume/stranded.h"
#include "client/command/volume/volume_transfer.h"
#include "client/lib/output/progress.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/lib/volume/missing.h"
#include "client/lib/volume/space.h"
#include "client/lib/volume/thin.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/placement.h"
#include "proto/model/workload.h"

enum { KEY_MACHINE = 0x200, KEY_USER, KEY_OLD, KEY_PURGE, KEY_YES };
enum { LOOK_AGAIN_MS = 200, CELL_SIZE = 96 };

static int by_name(const void *x, const void *y)
{
    const Fly__V1__HostVolume *a = *(const Fly__V1__HostVolume *const *)x;
    const Fly__V1__HostVolume *b = *(const Fly__V1__HostVolume *const *)y;
    int order = strcmp(a->subject, b->subject);

    order = order != 0 ? order : strcmp(a->name, b->name);
    return order != 0 ? order : strcmp(a->machine, b->machine);
}

/* --- list --- */

static void format_size(const Fly__V1__HostVolume *v, char out[static CELL_SIZE])
{
    char size[FLY_TIME_TEXT_SIZE];
    char wanted[FLY_TIME_TEXT_SIZE];
    uint64_t free_bytes = 0;

    fly_size_format(v->size_bytes, size);
    fly_size_format(v->growing_to_bytes, wanted);
    if (v->growing_to_bytes != 0) {
        (void)snprintf(out, CELL_SIZE, "%s (%s pending)", size, wanted);
    } else if (v->thin && volume_free_bytes(v, &free_bytes)) {
        char left[PROGRESS_SIZE_TEXT];
        progress_size_text(free_bytes, left);
        (void)snprintf(out, CELL_SIZE, "thin, %s free", left);
    } else {
        (void)snprintf(out, CELL_SIZE, "%s", v->thin ? "thin" : v->size_bytes != 0 ? size : "");
    }
}

static void put_table(const Fly__V1__VolumesReply *reply, const struct standby_listing *standbys)
{
    static const struct table_column columns[] = {
        {"VOLUME", false},  {"SIZE", true},       {"USED", true},
        {"MACHINE", false}, {"REGION", false},    {"VM", false},
        {"USER", false},    {"SNAPSHOTS", false}, {"STANDBY", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_RANK(table, "USED", "STANDBY", "MACHINE", "VM", "USER", "SIZE", "SNAPSHOTS", "REGION");
    for (size_t i = 0; i < reply->n_volumes; i++) {
        const Fly__V1__HostVolume *v = reply->volumes[i];
        char size[CELL_SIZE];
        char usage[PROGRESS_SIZE_TEXT] = "";
        char vm[CELL_SIZE];
        char numbers[128] = "";
        char standby[STANDBY_CELL_SIZE];
        size_t used = 0;
        format_size(v, size);
        if (v->used_bytes != 0) {
            progress_size_text(v->used_bytes, usage);
        }
        const bool is_idle = v->vm[0] == '\0' && v->n_apps > 0;
        (void)snprintf(vm, sizeof vm,
                       is_idle        ? "(%.63s)"
                       : v->n_vms > 1 ? "%.63s +%zu"
                                      : "%.63s",
                       is_idle ? v->apps[0] : v->vm_name, v->n_vms - 1);
        for (size_t k = 0; k < v->n_snapshots && used < sizeof numbers - 16; k++) {
            fly_text_append(numbers, sizeof numbers, &used, "%s%u", k > 0 ? " " : "",
                            v->snapshots[k]->number);
        }
        FLY_CHECK(table_add(table, (const char *const[]){
                                       v->name, size, usage, v->machine, v->region, vm, v->subject,
                                       numbers, standby_listing_cell(standbys, v, standby)}));
    }
    table_finish(table, stdout);
}

static int say_unreachable(const struct command *command, const Fly__V1__VolumesReply *told)
{
    for (size_t i = 0; i < told->n_unreachable; i++) {
        command_say(command, "incomplete result: host %.63s does not answer", told->unreachable[i]);
    }
    command_say_absent(command, told->absent, told->n_absent, "volumes are");
    return told->n_unreachable > 0 ? EXIT_TRY_AGAIN : EXIT_DONE;
}

static void say_missing(const struct command *command, const Fly__V1__VolumesReply *told)
{
    char text[MISSING_VOLUME_TEXT_SIZE];

    for (size_t i = 0; i < told->n_missing; i++) {
        command_say(command, "%s", volume_missing_text(told->missing[i], text));
    }
}

static void take_subject(int key, const char *value, void *user)
{
    (void)key;
    ((Fly__V1__VolumesRequest *)user)->subject = (char *)(uintptr_t)value;
}

static int list(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"subject", KEY_USER, "NAME", 0,
         "List this user's volumes (collaborators see those of the shared apps)", 0},
        {0},
    };
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    const struct command_spec spec = {
        .name = "flyrpc volume list",
        .doc = "Lists your volumes with their usage, machines, attached VMs and snapshots.\v"
               "Create a volume with 'flyrpc launch --volume NAME:PATH'. Needs a token with scope "
               "read; scope admin shows the volumes of all users.",
        .options = options,
        .take = take_subject,
        .user = &request,
    };
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_edge_volumes, &request.base, false, &reply, &code) == FLY_OK) {
        struct standby_listing standbys;
        const Fly__V1__VolumesReply *told = standby_listing_read(
            &standbys, &command, request.subject, (const Fly__V1__VolumesReply *)reply.message);
        if (told->n_volumes > 0) {
            qsort(told->volumes, told->n_volumes, sizeof(Fly__V1__HostVolume *), by_name);
        }
        for (size_t i = 0; command.json && i < told->n_volumes; i++) {
            command_put_json_element(
                standby_listing_shape(&standbys, told->volumes[i], shape_volume(told->volumes[i])),
                i);
        }
        if (command.json) {
            command_end_json_elements(told->n_volumes);
        } else {
            put_table(told, &standbys);
            standby_listing_notes(&standbys, &command);
        }
        say_missing(&command, (const Fly__V1__VolumesReply *)reply.message);
        code = say_unreachable(&command, told);
        standby_listing_fini(&standbys);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

/* --- changes --- */

static const struct {
    const char *name;
    const char *did;
    const char *args_doc;
    const char *doc;
    Fly__V1__VolumeChange change;
} changes[] = {
    {"flyrpc volume snapshot", "copied", "NAME",
     "Takes a snapshot of a volume and stores it on the same host.\v"
     "The VM can keep running; its writes pause while the host reads the data a second time. Needs "
     "a token with "
     "scope run.",
     FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_SNAPSHOT},
    {"flyrpc volume restore", "restored", "NAME [SNAPSHOT]",
     "Restores a volume from a snapshot (default: the latest).\v"
     "The replaced data goes to the trash. The VM must be stopped or destroyed. Needs a token "
     "with scope run.",
     FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_RESTORE},
    {"flyrpc volume remove", "removed", "NAME [SNAPSHOT]",
     "Moves a volume with its snapshots, or one snapshot, to the trash.\v"
     "For 7 days, 'flyrpc trash restore' brings it back. A volume that is attached to a VM "
     "cannot be removed. The name of a lost volume becomes new again. Needs a token with scope "
     "run.",
     FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE},
    {"flyrpc volume grow", "grown", "NAME SIZE",
     "Enlarges a volume to SIZE, such as 20GB. A volume cannot shrink.\v"
     "Its VMs keep running if the host can resize a mounted file system. Otherwise the command "
     "asks "
     "you to stop them first. Needs a token with scope run.",
     FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_GROW},
};

struct target {
    const char *machine;
    const char *user;
    bool old;
    struct deletion deletion;
};

static void take(int key, const char *value, void *user)
{
    struct target *target = user;

    if (key == KEY_OLD) {
        target->old = true;
    } else if (key == KEY_PURGE || key == KEY_YES) {
        *(key == KEY_PURGE ? &target->deletion.purge : &target->deletion.yes) = true;
    } else {
        *(key == KEY_MACHINE ? &target->machine : &target->user) = value;
    }
}

static uint32_t read_number(const struct command *command)
{
    const char *word = command->word_count > 1 ? command->words[1] : "";
    const uint32_t number = command_number(word, 9);

    if (command->word_count > 1 && number == 0) {
        command_usage("invalid snapshot number '%.40s': see `flyrpc volume list`", word);
    }
    return number;
}

static uint64_t read_size(const char *word)
{
    uint64_t size = 0;

    if (!fly_size_parse(word, &size) || size > WORKLOAD_DISK_MAX) {
        command_usage("'%.40s' is not a size up to 10TB, such as 20GB", word);
    }
    return size;
}

/* The one volume of an answer; NULL: there is none, or are several, as *code and words say. */
static const Fly__V1__HostVolume *only_one(const struct command *command, const char *name,
                                           const Fly__V1__VolumesReply *told, int *code)
{
    if (told->n_volumes == 1) {
        return told->volumes[0];
    }
    if (told->n_volumes > 1) {
        command_say(command,
                    "volume '%.63s' exists on machines %.63s and %.63s: select one with --machine",
                    name, told->volumes[0]->machine, told->volumes[1]->machine);
        *code = EXIT_ERROR;
        return NULL;
    }
    if (told->n_missing > 0) {
        say_missing(command, told);
        *code = volume_is_away(told->missing[0]) ? EXIT_TRY_AGAIN : EXIT_ERROR;
        return NULL;
    }
    *code = told->all_recorded ? EXIT_DONE : say_unreachable(command, told);
    if (*code == EXIT_DONE) {
        command_say(command, "there is no volume '%.63s': see `flyrpc volume list`", name);
        *code = EXIT_ERROR;
    }
    return NULL;
}

/* One call; NULL: *code says why not, and so do words. The answer lives in *reply. */
static const Fly__V1__VolumesReply *ask(struct command *command,
                                        const Fly__V1__ChangeVolumeRequest *q,
                                        struct rpc_reply *reply, int *code)
{
    /* a second try could make a second snapshot */
    const bool once = q->change != FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_NONE;
    struct failure failure = {0};

    rpc_reply_fini(reply);
    *reply = (struct rpc_reply){0};
    enum fly_status status = (once ? session_call : session_call_again)(
        &command->session, &rpc_edge_change_volume, &q->base, command->timeout_ms, reply, &failure);
    if (status != FLY_OK) {
        command_explain_old(command, &failure);
        *code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    return status == FLY_OK ? (const Fly__V1__VolumesReply *)reply->message : NULL;
}

/* Until its host has done it; NULL: it is gone, or *code is set. A removal passes `before`. */
static const Fly__V1__HostVolume *wait_for(struct command *command,
                                           const Fly__V1__ChangeVolumeRequest *q,
                                           const Fly__V1__VolumesReply *before,
                                           struct rpc_reply *reply, int *code)
{
    for (;;) {
        const Fly__V1__VolumesReply *told = ask(command, q, reply, code);
        if (told == NULL || (before != NULL && deletion_volume_is_gone(before, told))) {
            return NULL;
        }
        const Fly__V1__HostVolume *v = only_one(command, q->name, told, code);
        if (v == NULL || v->busy == 0) {
            return v;
        }
        progress_show("copying the volume", v->percent, 100);
        if (!session_pause(LOOK_AGAIN_MS)) {
            command_say(command, "interrupted: the operation continues on the host");
            *code = EXIT_INTERRUPTED;
            return NULL;
        }
    }
}

/* Makes the name of a lost volume new again. No host has data to delete. */
static int give_up(struct command *command, Fly__V1__ChangeVolumeRequest *q,
                   const struct deletion *deletion, struct rpc_reply *reply)
{
    int code = EXIT_DONE;

    if (!deletion->yes &&
        !command_confirm(command, "Give up the lost volume %s, so that it can start empty?",
                         q->name)) {
        return EXIT_ERROR;
    }
    q->change = FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE;
    const Fly__V1__VolumesReply *told = ask(command, q, reply, &code);
    if (told != NULL && told->n_missing > 0) {
        command_say(command,
                    "an app mounts volume '%.63s': destroy the app first, or start it empty with "
                    "`tar -c -T /dev/null | flyrpc volume import %.63s`",
                    q->name, q->name);
        return EXIT_ERROR;
    }
    return code;
}

/* The exit code. *v: the volume afterwards; NULL: it is gone. */
static int change(struct command *command, Fly__V1__ChangeVolumeRequest *q,
                  struct deletion *deletion, struct rpc_reply replies[static 2],
                  const Fly__V1__HostVolume **v)
{
    const Fly__V1__VolumeChange wanted = q->change;
    const bool goes = wanted == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE && q->snapshot == 0;
    static char machine[FLY_NAME_SIZE];
    int code = EXIT_DONE;

    q->change = FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_NONE;
    const Fly__V1__VolumesReply *before = ask(command, q, &replies[0], &code);
    if (goes && before != NULL && before->n_missing > 0 && !volume_is_away(before->missing[0])) {
        return give_up(command, q, deletion, &replies[1]);
    }
    *v = before != NULL ? only_one(command, q->name, before, &code) : NULL;
    if (*v == NULL) {
        return code;
    }
    (void)fly_copy_string(machine, sizeof machine, (*v)->machine);
    q->machine = machine;
    q->change = wanted;
    if (wanted == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_RESTORE) {
        database_secrets_warn_of_volume(command, *v, q->snapshot);
    }
    if ((wanted == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_RESTORE &&
         !stranded_allow_restore(command, *v, q->snapshot)) ||
        !deletion_confirm_volume(command, deletion, *v, q)) {
        return EXIT_ERROR;
    }
    const Fly__V1__VolumesReply *told = ask(command, q, &replies[1], &code);
    *v = told != NULL ? only_one(command, q->name, told, &code) : NULL;
    if (*v != NULL && (*v)->busy != 0 && (*v)->failed[0] == '\0') {
        q->change = FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_NONE;
        *v = wait_for(command, q, goes ? before : NULL, &replies[1], &code);
        progress_end();
    }
    if (*v != NULL && (*v)->failed[0] != '\0') {
        command_say(command, "volume '%.63s': %.200s", q->name, (*v)->failed);
        return EXIT_ERROR;
    }
    if (code == EXIT_DONE && *v != NULL && (*v)->size_bytes < q->size_bytes) {
        command_say(command, "volume '%.63s' has not grown: its host was interrupted", q->name);
        return EXIT_ERROR;
    }
    if (code == EXIT_DONE && *v != NULL && (*v)->thin && q->size_bytes != 0) {
        char size[FLY_TIME_TEXT_SIZE];
        fly_size_format((*v)->size_bytes, size);
        command_say(command, THIN_VOLUME_NOTE, q->name, size);
    }
    if (code == EXIT_DONE && (!goes || *v == NULL)) {
        deletion_report_volume(command, deletion, q->name);
    }
    return code;
}

/* A removal has all options, and a restore those from --purge on. */
static const struct argp_option *options_of(Fly__V1__VolumeChange change)
{
    static const struct argp_option options[] = {
        {"old", KEY_OLD, NULL, 0, "Remove only old copies, and their snapshots", 0},
        DELETION_PURGE_OPTION(KEY_PURGE),
        CONFIRM_OPTION(KEY_YES),
        {"machine", KEY_MACHINE, "NAME", 0,
         "Host of the volume, if the name exists on several hosts", 0},
        {"subject", KEY_USER, "NAME", 0, "Owner of the volume (needs scope admin)", 0},
        {"user", KEY_USER, NULL, OPTION_ALIAS, NULL, 0},
        {0},
    };

    if (change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE) {
        return options;
    }
    return options + (change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_RESTORE ? 1 : 3);
}

static int run(int argc, char **argv, size_t which)
{
    struct target target = {.machine = "", .user = ""};
    const bool makes = changes[which].change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_SNAPSHOT;
    const bool grows = changes[which].change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_GROW;
    const struct command_spec spec = {
        .name = changes[which].name,
        .args_doc = changes[which].args_doc,
        .doc = changes[which].doc,
        .words_min = grows ? 2 : 1,
        .words_max = makes ? 1 : 2,
        .options = options_of(changes[which].change),
        .take = take,
        .user = &target,
    };
    Fly__V1__ChangeVolumeRequest q = FLY__V1__CHANGE_VOLUME_REQUEST__INIT;
    const Fly__V1__HostVolume *v = NULL;
    struct rpc_reply replies[2] = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    if (target.old) {
        return command_end(
            &command, old_copies_remove(&command, &target.deletion, target.user, target.machine));
    }
    q.name = (char *)(uintptr_t)command.words[0];
    q.machine = (char *)(uintptr_t)target.machine;
    q.subject = (char *)(uintptr_t)target.user;
    q.snapshot = grows ? 0 : read_number(&command);
    q.size_bytes = grows ? read_size(command.words[1]) : 0;
    q.change = changes[which].change;
    q.purge = target.deletion.purge;
    int code = EXIT_DONE;
    if (!q.purge || q.change != FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_RESTORE ||
        command_requires(&command, CHANGE_PURGING_RESTORES, &code)) {
        code = change(&command, &q, &target.deletion, replies, &v);
    }
    if (code == EXIT_DONE && command.json) {
        command_put_json(v != NULL ? shape_volume(v)
                                   : deletion_shape(&target.deletion, json_object()));
    } else if (code == EXIT_DONE) {
        char text[32] = "";
        if (makes && v != NULL && v->n_snapshots > 0) {
            (void)snprintf(text, sizeof text, " as snapshot %u",
                           v->snapshots[v->n_snapshots - 1]->number);
        } else if (q.snapshot != 0) {
            (void)snprintf(text, sizeof text, ", snapshot %u", q.snapshot);
        } else if (grows) {
            char size[FLY_TIME_TEXT_SIZE];
            fly_size_format(q.size_bytes, size);
            (void)snprintf(text, sizeof text, " to %s%.12s",
                           v != NULL && v->thin ? "at least " : "", size);
        }
        (void)printf("%-9s  volume %s%s\n", changes[which].did, command.words[0], text);
    }
    rpc_reply_fini(&replies[0]);
    rpc_reply_fini(&replies[1]);
    return command_end(&command, code);
}

static int snapshot(int argc, char **argv)
{
    return run(argc, argv, 0);
}

static int restore(int argc, char **argv)
{
    return run(argc, argv, 1);
}

static int remove_it(int argc, char **argv)
{
    return run(argc, argv, 2);
}

static int grow(int argc, char **argv)
{
    return run(argc, argv, 3);
}

COMMAND_MAIN(command_volume)
{
    static const struct command_entry commands[] = {
        {"list", list, "List volumes with their VMs and snapshots", NULL},
        {"snapshot", snapshot, "Take a snapshot of a volume", "pg"},
        {"restore", restore, "Restore a volume from a snapshot", "pg"},
        {"move", standby_move_command, "Move a volume and its app to another host", "pg host2"},
        {"standby", standby_command, "Keep a copy of a volume on a second host", "pg"},
        {"promote", standby_promote_command, "Start an app on the standby of its volume", "pg"},
        {"remove", remove_it, "Move a volume or a snapshot to the trash", "pg 1"},
        {"grow", grow, "Enlarge a volume", "pg 20GB"},
        {"extend", grow, NULL, NULL},
        {"export", command_volume_export, "Write a volume's files as a tar archive", "pg pg.tar"},
        {"import", command_volume_import, "Create or replace a volume from a tar archive",
         "pg pg.tar"},
    };

    return command_dispatch("flyrpc volume",
                            "Manages volumes: persistent disks on hosts that outlive their VMs.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}

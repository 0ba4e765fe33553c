/* methods - the service Trash: an edge checks whose entries the user means, and asks every host. */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/trash.rpc.h"
#include "node/platform/apps/coordinator/changes.h"
#include "node/platform/apps/records/app_access.h"
#include "node/platform/apps/records/app_names.h"
#include "node/platform/platform_base/front_round.h"
#include "node/platform/storage/storage.h"
#include "node/platform/storage/volume_lookup.h"
#include "node/platform/storage/volume_records.h"
#include "node/server/pool.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/mounts.h"

#define ACTION(name) FLY__V1__TRASH_ACTION__TRASH_ACTION_##name
#define NO_REASON FLY__V1__REASON__REASON_NONE

enum { QUESTION_MAX = 12 << 10, IDS_MAX = 64 };

/* --- the round --- */

static const ProtobufCMessage *make_request(uint32_t slice, const void *what)
{
    static Fly__V1__TrashHostRequest q;

    fly__v1__trash_host_request__init(&q);
    q.slice = slice;
    q.question = (Fly__V1__TrashQuestion *)(uintptr_t)what;
    return &q.base;
}

static void complete(const struct front *f, char *machine, ProtobufCMessage *message)
{
    const Fly__V1__TrashReply *reply = (const Fly__V1__TrashReply *)message;
    const bool is_full =
        reply->n_entries > 0 && f->config.platform->trash_is_full(f->config.agent_user);

    for (size_t i = 0; i < reply->n_entries; i++) {
        reply->entries[i]->trash_is_full = is_full;
        reply->entries[i]->machine = machine;
        reply->entries[i]->slice = f->config.tag;
    }
}

static const struct round_kind kind = {.reply = &fly__v1__trash_reply__descriptor,
                                       .method = &rpc_trash_nodes_ask,
                                       .question = AGENT_TRASH,
                                       .request = make_request,
                                       .complete = complete,
                                       .paged = true};

static void begin_round(struct front *f, struct rpc_call *call, const Fly__V1__TrashQuestion *q,
                        bool only_here)
{
    uint8_t packed[QUESTION_MAX];
    const struct agent_upload about = {.bytes = {packed, fly__v1__trash_question__pack(q, packed)}};

    if (only_here) {
        front_round_here(f, call, &kind, &about);
    } else {
        (void)front_round(f, call, &kind, q, &about, front_round_answer, NULL);
    }
}

/* --- a restore, before which the entry's host records the volume --- */

struct restore {
    struct front *front;
    uint64_t ticket;
    Fly__V1__TrashQuestion *question;
    bool only_here;
};

static void continue_restore(struct front *f, void *user)
{
    struct restore *r = user;
    struct rpc_call *call = front_slot_give(&f->served, r->ticket);

    if (call != NULL) {
        begin_round(f, call, r->question, r->only_here);
    }
    message_free(r->question);
    free(r);
}

static void on_entry(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct restore *r = user;
    Fly__V1__TrashReply *reply =
        fly__v1__trash_reply__unpack(NULL, told->bytes.size, told->bytes.data);
    const Fly__V1__TrashEntry *entry =
        reply != NULL && reply->n_entries > 0 ? reply->entries[0] : NULL;
    const char *name = r->question->name;
    uint64_t plan = 0;

    (void)ticket;
    if (entry != NULL &&
        (name[0] != '\0' || entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_VOLUME)) {
        plan = volume_records_plan(r->front, entry->subject, name[0] != '\0' ? name : entry->name);
    }
    fly__v1__trash_reply__free_unpacked(reply, NULL);
    volume_records_await(r->front, plan, continue_restore, r);
}

static void begin_restore(struct front *f, struct rpc_call *call, const Fly__V1__TrashQuestion *q,
                          bool only_here)
{
    Fly__V1__TrashQuestion look = FLY__V1__TRASH_QUESTION__INIT;
    uint8_t packed[QUESTION_MAX];
    const uint64_t ticket = front_slot_take(&f->served, call);

    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    struct restore *r = malloc(sizeof *r);
    FLY_CHECK(r != NULL);
    *r = (struct restore){f, ticket, message_copy(&q->base), only_here};
    look.subject = q->subject;
    look.ids = q->ids;
    look.n_ids = q->n_ids;
    look.with_written = true;
    const struct agent_upload about = {
        .bytes = {packed, fly__v1__trash_question__pack(&look, packed)}};
    if (!fetch_ask(f->config.platform->fetch, AGENT_TRASH, &about, on_entry, r, 0)) {
        continue_restore(f, r); /* the agent then refuses the restore too */
    }
}

/* Asks this host's agent, and unless `only_here` all other hosts. */
static void ask(struct front *f, struct rpc_call *call, const Fly__V1__TrashQuestion *q,
                bool only_here)
{
    if (q->n_ids > IDS_MAX || fly__v1__trash_question__get_packed_size(q) > QUESTION_MAX) {
        front_turn_away(call, FLY_INVALID_ARGUMENT, NO_REASON, false, NULL,
                        "a request is limited to %d ids and %d bytes", IDS_MAX, QUESTION_MAX);
    } else if ((q->action == ACTION(RESTORE) || q->action == ACTION(KEEP_FILES)) &&
               f->config.platform->fetch != NULL) {
        begin_restore(f, call, q, only_here);
    } else {
        begin_round(f, call, q, only_here);
    }
}

/* --- access, at the edge and again at the host --- */

/* Limits the question to the user's own entries, unless the user is an admin. False: refused. */
static bool limit_to_user(struct rpc_call *call, const struct gate_peer *user,
                          Fly__V1__TrashQuestion *q)
{
    if (q->action != ACTION(LIST) && !front_may_be_in(call, user, "")) {
        return false;
    }
    if ((user->scopes & TOKEN_SCOPE_ADMIN) != 0) {
        return true;
    }
    if (q->subject[0] != '\0' && strcmp(q->subject, user->subject) != 0) {
        front_turn_away(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                        "ask the owner, or use a token with the scope admin",
                        "this is the trash of %.64s, but the token belongs to %s", q->subject,
                        user->subject);
        return false;
    }
    q->subject = (char *)(uintptr_t)user->subject;
    return true;
}

/* Collaborators deploy too, and can read the replicas' files. False: refused. */
static bool may_ask(struct front *f, const struct front_request *in, Fly__V1__TrashQuestion *q)
{
    if (q->action != ACTION(PREDICT)) {
        return limit_to_user(in->call, in->user, q);
    }
    if (!app_access_allows(f, in->user, q->subject, q->name)) {
        front_turn_away(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                        false, NULL, "%.64s has not shared the app %.64s with %s", q->subject,
                        q->name, in->user->subject);
        return false;
    }
    return true;
}

static void ask_for_user(struct front *f, const struct front_request *in, Fly__V1__TrashQuestion *q)
{
    if (may_ask(f, in, q)) {
        ask(f, in->call, q, false);
    }
}

static char *subject_or_caller(const struct gate_peer *user, char *subject)
{
    return subject[0] != '\0' ? subject : (char *)(uintptr_t)user->subject;
}

/* --- handlers --- */

static void list_entries(struct front *f, const struct front_request *in)
{
    const Fly__V1__ListTrashRequest *request = in->message;
    Fly__V1__TrashQuestion q = FLY__V1__TRASH_QUESTION__INIT;
    char *id = request->id;

    q.subject = request->subject;
    q.ids = &id;
    q.n_ids = id[0] != '\0';
    q.only_evicted = request->only_evicted;
    q.with_written = request->with_written;
    q.with_markers = request->with_markers;
    if (request->predict_app[0] != '\0') {
        q.action = ACTION(PREDICT);
        q.subject = subject_or_caller(in->user, request->subject);
        q.name = request->predict_app;
    }
    ask_for_user(f, in, &q);
}

static void read_app(struct front *f, const struct front_request *in)
{
    const Fly__V1__ReadTrashRequest *request = in->message;
    Fly__V1__TrashQuestion q = FLY__V1__TRASH_QUESTION__INIT;
    char *id = request->id;

    if ((request->digest[0] != '\0') != (request->key.len == ENV_KEY_SIZE)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, NO_REASON, false, NULL,
                        "digest and a key of %d bytes go together", ENV_KEY_SIZE);
        return;
    }
    q.action = ACTION(READ);
    q.ids = &id;
    q.n_ids = 1;
    q.digest = request->digest;
    q.key = request->key;
    ask_for_user(f, in, &q);
}

/* The question borrows from the call. False: refused here. */
static bool make_empty(struct rpc_call *call, Fly__V1__TrashQuestion *q)
{
    const Fly__V1__EmptyTrashRequest *request =
        (const Fly__V1__EmptyTrashRequest *)rpc_call_request(call);

    fly__v1__trash_question__init(q);
    q->action = ACTION(EMPTY);
    q->ids = request->ids;
    q->n_ids = request->n_ids;
    q->subject = request->all_users || request->n_ids > 0
                     ? request->subject
                     : subject_or_caller(front_user(call), request->subject);
    return limit_to_user(call, front_user(call), q);
}

static void empty_on_hosts(struct front *f, struct rpc_call *call)
{
    Fly__V1__TrashQuestion q;

    if (make_empty(call, &q)) {
        ask(f, call, &q, false);
    }
}

/* The records first give up the names that the entries keep, one for each dispatch of the call. */
static void empty_entries(struct front *f, const struct front_request *in)
{
    const Fly__V1__EmptyTrashRequest *request = in->message;
    Fly__V1__TrashQuestion q;
    int64_t trashed_ms = 0;

    if (request->all_users && request->subject[0] != '\0') {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, NO_REASON, false, NULL,
                        "all_users cannot be combined with subject");
        return;
    }
    if ((request->all_users && !front_scope(f, in->call, in->user, TOKEN_SCOPE_ADMIN, in->now)) ||
        !make_empty(in->call, &q)) {
        return;
    }
    const Fly__V1__App *app = q.n_ids <= IDS_MAX ? app_name_kept_by(f, &q, &trashed_ms) : NULL;
    if (app != NULL) {
        changes_free_name(f, in->call, app, trashed_ms, empty_on_hosts);
    } else {
        ask(f, in->call, &q, false);
    }
}

/* The question borrows from the call. False: refused here. */
static bool make_restore(struct rpc_call *call, Fly__V1__TrashQuestion *q)
{
    const Fly__V1__RestoreTrashRequest *request =
        (const Fly__V1__RestoreTrashRequest *)rpc_call_request(call);

    fly__v1__trash_question__init(q);
    q->action = request->keep != NULL ? ACTION(KEEP_FILES) : ACTION(RESTORE);
    q->keep = request->keep;
    q->ids = (char **)(uintptr_t)&request->id;
    q->n_ids = 1;
    q->name = request->name;
    q->subject = subject_or_caller(front_user(call), request->subject);
    if (((q->name[0] != '\0' || q->keep != NULL) && !volume_name_ok(q->name)) ||
        !fly_name_ok(q->subject)) {
        front_turn_away(call, FLY_INVALID_ARGUMENT, NO_REASON, false, NULL, "invalid name of %s",
                        fly_name_ok(q->subject) ? "a volume" : "a user");
        return false;
    }
    return limit_to_user(call, front_user(call), q);
}

/* A repeated `flyrpc apps keep` asks again for a volume that still awaits the same files. */
static bool is_repeated(const Fly__V1__HostVolume *volume, const Fly__V1__KeepFiles *keep)
{
    if (keep == NULL || !volume->awaits_files || volume->unfinished_keep.len == 0) {
        return false;
    }
    Fly__V1__KeepFiles *first = fly__v1__keep_files__unpack(NULL, volume->unfinished_keep.len,
                                                            volume->unfinished_keep.data);
    const bool is_same = first != NULL && strcmp(first->vm, keep->vm) == 0 &&
                         strcmp(first->directory, keep->directory) == 0;

    fly__v1__keep_files__free_unpacked(first, NULL);
    return is_same;
}

/* With a second volume of one name, a deploy could mount the wrong one. */
static void on_volumes(struct front *f, struct rpc_call *call, const ProtobufCMessage *all,
                       void *user)
{
    const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)all;
    Fly__V1__TrashQuestion q;

    (void)user;
    if (call == NULL || !make_restore(call, &q)) {
        return;
    }
    for (size_t i = 0; i < told->n_volumes; i++) {
        if (strcmp(told->volumes[i]->name, q.name) == 0 && !is_repeated(told->volumes[i], q.keep)) {
            front_turn_away(call, FLY_ALREADY_EXISTS, NO_REASON, false,
                            "remove that volume first, or choose another name with --name",
                            "volume '%s' already exists on machine %s", q.name,
                            told->volumes[i]->machine);
            return;
        }
    }
    const struct volume_key key = volume_key_of(q.subject, q.name);
    struct volume_lookup lookup;
    volume_lookup_begin(&lookup, f, told);
    if (!volume_lookup_refuses_absence(&lookup, call, &key)) {
        ask(f, call, &q, false);
    }
}

static void restore_entry(struct front *f, const struct front_request *in)
{
    Fly__V1__TrashQuestion q;

    if (!make_restore(in->call, &q)) {
        return;
    }
    if (q.name[0] != '\0') {
        front_volumes_of(f, in->call, q.subject, on_volumes, NULL);
    } else {
        ask(f, in->call, &q, false);
    }
}

/* 0: only this node may ask its agent that. */
static uint32_t scope_of(const Fly__V1__TrashQuestion *q)
{
    switch ((int)q->action) {
    case ACTION(LIST):
    case ACTION(PREDICT):
        return TOKEN_SCOPE_READ;
    case ACTION(RESTORE):
    case ACTION(KEEP_FILES):
    case ACTION(READ):
        return TOKEN_SCOPE_RUN;
    case ACTION(EMPTY):
        return TOKEN_SCOPE_DESTROY;
    default:
        return 0;
    }
}

static void ask_for_edge(struct front *f, const struct front_request *in)
{
    const Fly__V1__TrashHostRequest *request = in->message;

    if (request->question == NULL || scope_of(request->question) == 0) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, NO_REASON, false, NULL,
                        "the field `question` is missing, or has an unknown action");
        return;
    }
    Fly__V1__TrashQuestion q = *request->question;
    if (front_scope(f, in->call, in->user, scope_of(&q), in->now) && may_ask(f, in, &q)) {
        ask(f, in->call, &q, true);
    }
}

const struct front_method trash_methods[] = {
    {&rpc_trash_list, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = list_entries},
    {&rpc_trash_restore, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE, .handle = restore_entry},
    {&rpc_trash_read, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE, .handle = read_app},
    {&rpc_trash_empty, .scope = TOKEN_SCOPE_DESTROY, .route = ROUTE_EDGE, .handle = empty_entries},
    {&rpc_trash_nodes_ask, .roles = NODE_ROLE_EDGE, .route = ROUTE_LOCAL_SLICE,
     .user_scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_RUN | TOKEN_SCOPE_DESTROY,
     .handle = ask_for_edge},
    {.method = NULL},
};

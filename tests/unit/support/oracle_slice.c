#include "tests/unit/support/oracle_slice.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

static size_t records_max(const struct slice_config *config)
{
    return config->records_max + config->memory_max / SLICE_FINISHED_BYTES * 16;
}

struct oracle *oracle_create(const struct slice_config *config)
{
    struct oracle *o = calloc(1, sizeof *o);

    FLY_CHECK(o != NULL);
    o->config = *config;
    o->machines = calloc(config->machines_max, sizeof *o->machines);
    o->records = calloc(records_max(config), sizeof *o->records);
    o->rows = calloc(config->machines_max, sizeof *o->rows);
    FLY_CHECK(o->machines != NULL && o->rows != NULL && o->records != NULL);
    return o;
}

void oracle_destroy(struct oracle *o)
{
    if (o != NULL) {
        free(o->machines);
        free(o->rows);
        free(o->records);
        free(o);
    }
}

struct oracle *oracle_copy(const struct oracle *o)
{
    struct oracle *copy = oracle_create(&o->config);

    copy->totals = o->totals;
    copy->dying = o->dying;
    copy->forgotten = o->forgotten;
    memcpy(copy->machines, o->machines, o->config.machines_max * sizeof *o->machines);
    memcpy(copy->rows, o->rows, o->config.machines_max * sizeof *o->rows);
    copy->count = o->count;
    memcpy(copy->records, o->records, o->count * sizeof *o->records);
    return copy;
}

static struct oracle_record *find(const struct oracle *o, const char *subject,
                                  const struct fly_key *key)
{
    for (uint32_t i = 0; i < o->count; i++) {
        struct oracle_record *x = &o->records[i];
        if (key_equal(&x->r.key, key) && strcmp(x->r.subject, subject) == 0) {
            return x;
        }
    }
    return NULL;
}

static struct oracle_record *find_vm(const struct oracle *o, uint64_t vm)
{
    for (uint32_t i = 0; i < o->count; i++) {
        if (o->records[i].r.kind == RECORD_VM && !o->records[i].r.brief &&
            o->records[i].r.vm == vm) {
            return &o->records[i];
        }
    }
    return NULL;
}

const struct slice_record *oracle_find(const struct oracle *o, const char *subject,
                                       const struct fly_key *key)
{
    const struct oracle_record *x = find(o, subject, key);
    return x == NULL ? NULL : &x->r;
}

const struct slice_record *oracle_vm(const struct oracle *o, uint64_t vm)
{
    const struct oracle_record *x = find_vm(o, vm);
    return x == NULL ? NULL : &x->r;
}

static struct slice_machine *find_machine(const struct oracle *o, const char *name)
{
    for (uint32_t i = 0; i < o->config.machines_max; i++) {
        if (name[0] != '\0' && strcmp(o->machines[i].name, name) == 0) {
            return &o->machines[i];
        }
    }
    return NULL;
}

/* In which order keys are forgotten: the brief ones first, and what is elsewhere last. */
static int queue_of(const struct slice_record *r)
{
    if (r->brief) {
        return 0;
    }
    if (!key_minted(&r->key)) {
        return 2;
    }
    return r->kind == RECORD_DONE ? 3 : 1;
}

/* The one of a queue whose last life began first, if it is over at this time. */
static struct oracle_record *oldest(const struct oracle *o, int queue, int64_t over_ms)
{
    struct oracle_record *first = NULL;

    for (uint32_t i = 0; i < o->count; i++) {
        struct oracle_record *x = &o->records[i];
        if (x->r.expires_ms != 0 && x->r.expires_ms <= over_ms && queue_of(&x->r) == queue &&
            (first == NULL || x->dying < first->dying)) {
            first = x;
        }
    }
    return first;
}

static void forget_the_old(struct oracle *o)
{
    int left = SLICE_PURGE_MAX;

    for (int queue = 0; queue < 4; queue++) {
        struct oracle_record *x = NULL;
        while ((x = oldest(o, queue, o->totals.slice_ms)) != NULL && (left > 0 || x->behind)) {
            uint32_t mint_s = key_mint_s(&x->r.key);
            if (mint_s > o->totals.purged_mint_s) {
                o->totals.purged_mint_s = mint_s;
            }
            *(x->r.brief ? &o->totals.finished : &o->totals.records) -= !x->behind;
            o->forgotten++;
            left -= !x->behind;
            *x = o->records[--o->count];
        }
    }
}

/* Whether a record that has just become brief is the next of the newest other one. */
static bool goes_on(const struct oracle *o, const struct oracle_record *x)
{
    const struct oracle_record *newest = NULL;

    for (uint32_t i = 0; i < o->count; i++) {
        const struct oracle_record *y = &o->records[i];
        if (y != x && y->r.brief && (newest == NULL || y->dying > newest->dying)) {
            newest = y;
        }
    }
    if (!o->totals.series || newest == NULL) {
        return false;
    }
    const struct slice_record *a = &newest->r;
    const struct slice_record *b = &x->r;
    const struct fly_key next = key_next(&a->key, 1);
    return a->kind == RECORD_VM && b->kind == RECORD_VM && b->number == a->number + 1 &&
           key_equal(&next, &b->key) && b->key.bytes[13] % 16 != 0 &&
           strcmp(a->subject, b->subject) == 0 && a->expires_ms == b->expires_ms &&
           memcmp(&a->digest, &b->digest, 3) == 0;
}

/* Of the minted keys in their last life the newest stay whole. */
static void shorten(struct oracle *o)
{
    uint32_t whole = 0;

    if (o->totals.memory_max == 0) {
        return;
    }
    for (uint32_t i = 0; i < o->count; i++) {
        whole += o->records[i].r.expires_ms != 0 && queue_of(&o->records[i].r) == 1;
    }
    for (; whole > o->totals.whole_max; whole--) {
        struct oracle_record *x = oldest(o, 1, INT64_MAX);
        x->r.brief = true;
        x->r.expires_ms = (x->r.expires_ms + 999) / 1000 * 1000;
        x->behind = goes_on(o, x);
        o->totals.records--;
        o->totals.finished += !x->behind;
    }
}

/* --- how much memory it all takes, by the rule of the log --- */

struct names {
    char (*at)[FLY_NAME_SIZE + FLY_LABELS_SIZE + 16];
    size_t count;
};

static void add_name(struct names *names, const char *a, const char *b)
{
    if (a[0] != '\0') {
        (void)snprintf(names->at[names->count++], sizeof *names->at, "%s|%s", a, b);
    }
}

static int by_text(const void *a, const void *b)
{
    return strcmp(a, b);
}

static uint64_t memory_used(const struct oracle *o)
{
    struct names names = {.at = calloc(8 * (size_t)o->count + 1, sizeof *names.at)};
    uint64_t different = 0;

    FLY_CHECK(names.at != NULL);
    for (uint32_t i = 0; i < o->count; i++) {
        const struct slice_record *r = &o->records[i].r;
        char leader[64];
        char labelled[FLY_NAME_SIZE + FLY_LABELS_SIZE];
        add_name(&names, r->subject, "");
        if (r->brief) {
            continue;
        }
        (void)snprintf(leader, sizeof leader, "%x.%llx.%llx", r->earmark.slice,
                       (unsigned long long)r->earmark.term, (unsigned long long)r->earmark.boot);
        add_name(&names, strcmp(leader, "0.0.0") == 0 ? "" : leader, "leader");
        if (r->kind == RECORD_VM && r->labels[0] != '\0') {
            (void)snprintf(labelled, sizeof labelled, "%s|%s",
                           r->named == NAMED_BY_USER ? r->name : "", r->labels);
            add_name(&names, labelled, "labelled");
        } else if (r->kind == RECORD_VM && r->named == NAMED_BY_USER) {
            add_name(&names, r->name, "");
        }
        if (r->kind == RECORD_VM && r->state == VM_DESTROYED) {
            add_name(&names, r->machine_name, r->region);
        }
        const struct device_kind *held = r->tenure.devices.kinds; /* two kinds fit one string */
        (void)snprintf(labelled, sizeof labelled, "%s%llx%s%llx", held[0].name,
                       (unsigned long long)held[0].numbers, held[1].name,
                       (unsigned long long)held[1].numbers);
        add_name(&names, held[0].count != 0 ? labelled : "", "devices");
        add_name(&names, r->tenure.revoked_by, "");
        add_name(&names, r->tenure.end_reason, ""); /* a short one fits one string */
        labelled[0] = '\0';
        for (size_t k = 0; k < SLICE_ADDITIONS_MAX && r->tenure.additions[k] != 0; k++) {
            (void)snprintf(labelled + strlen(labelled), sizeof labelled - strlen(labelled), "%llx,",
                           (unsigned long long)r->tenure.additions[k]);
        }
        add_name(&names, labelled, "additions");
    }
    qsort(names.at, names.count, sizeof *names.at, by_text);
    for (size_t i = 0; i < names.count; i++) {
        different += i == 0 || strcmp(names.at[i - 1], names.at[i]) != 0;
    }
    free(names.at);
    return o->totals.records * (uint64_t)SLICE_RECORD_BYTES +
           o->totals.finished * (uint64_t)SLICE_FINISHED_BYTES + different * SLICE_STRING_BYTES;
}

static bool has_room(const struct oracle *o)
{
    return o->totals.memory_max == 0
               ? o->totals.records < o->config.records_max
               : memory_used(o) + SLICE_RECORD_BYTES + 4 * SLICE_STRING_BYTES <=
                     o->totals.memory_max;
}

static bool has_room_for_remarks(const struct oracle *o)
{
    return o->totals.memory_max == 0 ||
           memory_used(o) + 7 * SLICE_STRING_BYTES <= o->totals.memory_max;
}

static struct event *put_event(struct oracle *o, struct oracle_effects *out,
                               struct oracle_result *result, enum event_type type)
{
    struct event *e = &out->events[out->event_count];

    result->event = out->event_count++;
    memset(e, 0, sizeof *e);
    o->totals.seq++;
    e->slice = o->totals.tag;
    e->incarnation = o->totals.incarnation;
    e->seq = o->totals.seq;
    e->type = (uint8_t)type;
    e->time_ms = out->head.wall_ms;
    return e;
}

static void machine_event(struct event *e, const struct slice_machine *m)
{
    (void)fly_copy_string(e->machine, sizeof e->machine, m->name);
    (void)fly_copy_string(e->region, sizeof e->region, m->region);
    e->cores = m->cores;
    e->memory_bytes = m->memory_bytes;
    e->machine_cores_free = m->cores - m->cores_used;
    e->machine_memory_free_bytes = m->memory_bytes - m->memory_used_bytes;
}

static void vm_event(const struct oracle *o, struct event *e, const struct slice_record *r)
{
    const struct slice_machine *m = &o->machines[r->machine];

    e->vm = r->vm;
    e->state = (uint8_t)r->state;
    (void)fly_copy_string(e->name, sizeof e->name, r->name);
    (void)fly_copy_string(e->machine, sizeof e->machine, r->machine_name);
    (void)fly_copy_string(e->region, sizeof e->region, r->region);
    e->cores = r->cores;
    e->reservation = r->reservation;
    e->memory_bytes = r->memory_bytes;
    e->machine_cores_free = m->cores - m->cores_used;
    e->machine_memory_free_bytes = m->memory_bytes - m->memory_used_bytes;
    e->want = (uint8_t)r->want;
    e->turn = r->turn;
    e->seen = r->seen;
    const int64_t ends_ms = r->tenure.held ? r->tenure.limit_ms : r->ends_ms;
    e->ends_ms = ends_ms == 0 ? 0 : ends_ms - o->totals.slice_ms + e->time_ms;
    e->revoked = r->tenure.revoked_by[0] != '\0' && r->state != VM_DESTROYED;
}

static bool size_is_sane(const struct command *c)
{
    return c->cores > 0 && c->cores <= SLICE_MACHINE_CORES_MAX && c->memory_bytes > 0 &&
           c->memory_bytes <= UINT64_C(1) << 62;
}

/* --- devices: which are free is never kept, but looked up in the VMs --- */

static uint64_t numbers_in(const struct devices *devices, const char *kind)
{
    for (int i = 0; i < FLY_DEVICE_KINDS_MAX; i++) {
        if (strcmp(devices->kinds[i].name, kind) == 0) {
            return devices->kinds[i].numbers;
        }
    }
    return 0;
}

static bool is_held(const struct oracle *o, uint32_t machine, const char *kind, uint32_t number)
{
    for (uint32_t i = 0; i < o->count; i++) {
        const struct slice_record *r = &o->records[i].r;
        const bool here =
            r->kind == RECORD_VM && !r->brief && r->state != VM_DESTROYED && r->machine == machine;
        for (int k = 0; here && k < FLY_DEVICE_KINDS_MAX; k++) {
            const struct device_kind *held = &r->tenure.devices.kinds[k];
            if (r->tenure.whole ||
                (strcmp(held->name, kind) == 0 && (held->numbers >> number & 1))) {
                return true;
            }
        }
    }
    return false;
}

/* The lowest free ones. False: there are too few. */
static bool pick_devices(const struct oracle *o, uint32_t machine, const struct devices *wish,
                         struct devices *out)
{
    *out = *wish;
    for (struct device_kind *k = out->kinds; k < out->kinds + FLY_DEVICE_KINDS_MAX; k++) {
        uint32_t left = k->count;
        k->numbers = 0;
        for (uint32_t n = 0; left > 0 && n < 64; n++) {
            if ((numbers_in(&o->rows[machine], k->name) >> n & 1) &&
                !is_held(o, machine, k->name, n)) {
                k->numbers |= UINT64_C(1) << n;
                left--;
            }
        }
        if (left > 0) {
            return false;
        }
    }
    return true;
}

bool oracle_has_devices(const struct oracle *o, uint32_t machine, const struct devices *wish)
{
    struct devices picked;

    return pick_devices(o, machine, wish, &picked);
}

static enum slice_code equip(struct oracle *o, uint32_t machine, const struct devices *row)
{
    bool same = true;

    for (int i = 0; i < FLY_DEVICE_KINDS_MAX; i++) {
        const struct device_kind *had = &o->rows[machine].kinds[i];
        same = same && strcmp(had->name, row->kinds[i].name) == 0 &&
               had->numbers == row->kinds[i].numbers;
        for (uint32_t n = 0; n < 64; n++) {
            if (((had->numbers & ~numbers_in(row, had->name)) >> n & 1) &&
                is_held(o, machine, had->name, n)) {
                return SLICE_IN_USE;
            }
        }
    }
    o->rows[machine] = *row;
    return same ? SLICE_REPLAYED : SLICE_OK;
}

static void use_all(struct slice_machine *m)
{
    m->whole = true;
    m->cores_used = m->cores;
    m->millicores_used = m->cores * 1000;
    m->memory_used_bytes = m->memory_bytes;
}

static enum slice_code machine_command(struct oracle *o, const struct command *c,
                                       struct oracle_effects *out, struct oracle_result *result)
{
    struct slice_machine *m = find_machine(o, c->name);

    if (c->type == COMMAND_MACHINE_ADD) {
        if (m != NULL) {
            bool same = strcmp(m->region, c->region) == 0 && m->cores == c->cores &&
                        m->memory_bytes == c->memory_bytes;
            return same ? SLICE_REPLAYED : SLICE_EXISTS;
        }
        if (c->name[0] == '\0' || c->region[0] == '\0' || !size_is_sane(c)) {
            return SLICE_NO_ROOM;
        }
        uint32_t slot = 0;
        while (slot < o->config.machines_max && o->machines[slot].name[0] != '\0') {
            slot++;
        }
        if (slot == o->config.machines_max) {
            return SLICE_TABLE_FULL;
        }
        m = &o->machines[slot];
        (void)fly_copy_string(m->name, sizeof m->name, c->name);
        (void)fly_copy_string(m->region, sizeof m->region, c->region);
        m->cores = c->cores;
        m->memory_bytes = c->memory_bytes;
        o->totals.machines++;
        machine_event(put_event(o, out, result, EVENT_MACHINE_ADDED), m);
        return SLICE_OK;
    }
    if (m == NULL) {
        return SLICE_NOT_FOUND;
    }
    if (c->type == COMMAND_MACHINE_CORDON || c->type == COMMAND_MACHINE_UNCORDON) {
        bool wanted = c->type == COMMAND_MACHINE_CORDON;
        if (m->cordoned == wanted) {
            return SLICE_REPLAYED;
        }
        m->cordoned = wanted;
        machine_event(
            put_event(o, out, result, wanted ? EVENT_MACHINE_CORDONED : EVENT_MACHINE_UNCORDONED),
            m);
        return SLICE_OK;
    }
    if (c->type == COMMAND_MACHINE_EQUIP) {
        const enum slice_code code = equip(o, (uint32_t)(m - o->machines), &c->terms.devices);
        if (code == SLICE_OK) {
            machine_event(put_event(o, out, result, EVENT_MACHINE_CHANGED), m);
        }
        return code;
    }
    if (c->type == COMMAND_MACHINE_REMOVE) {
        if (m->vm_count > 0) {
            return SLICE_IN_USE;
        }
        m->cores = 0;
        m->memory_bytes = 0;
        machine_event(put_event(o, out, result, EVENT_MACHINE_REMOVED), m);
        memset(m, 0, sizeof *m);
        memset(&o->rows[m - o->machines], 0, sizeof *o->rows);
        o->totals.machines--;
        return SLICE_OK;
    }
    if (!size_is_sane(c)) {
        return SLICE_NO_ROOM;
    }
    if (m->cores == c->cores && m->memory_bytes == c->memory_bytes) {
        return SLICE_REPLAYED;
    }
    if (c->cores < m->cores_used || c->memory_bytes < m->memory_used_bytes) {
        return SLICE_IN_USE;
    }
    m->cores = c->cores;
    m->memory_bytes = c->memory_bytes;
    if (m->whole) {
        use_all(m);
    }
    machine_event(put_event(o, out, result, EVENT_MACHINE_RESIZED), m);
    return SLICE_OK;
}

/* May LAUNCH, BIND, CANCEL go on? *x: the key's record, or NULL where it has none yet. */
static enum slice_code may_go_on(struct oracle *o, const struct command *c, int64_t wall_ms,
                                 struct oracle_record **x)
{
    *x = find(o, c->subject, &c->key);
    if (*x == NULL) {
        int64_t mint_ms = (int64_t)key_mint_s(&c->key) * 1000;
        if (!key_minted(&c->key)) {
            return SLICE_OK;
        }
        if (mint_ms - wall_ms > SLICE_KEY_FUTURE_MS) {
            return SLICE_KEY_FUTURE;
        }
        bool forgotten = key_mint_s(&c->key) <= o->totals.purged_mint_s;
        return forgotten || wall_ms - mint_ms > SLICE_KEY_LIFE_MS ? SLICE_KEY_EXPIRED : SLICE_OK;
    }
    const struct slice_record *r = &(*x)->r;
    if (r->kind == RECORD_CANCELLED) {
        return SLICE_CANCELLED;
    }
    if (c->type != COMMAND_CANCEL && memcmp(&r->digest, &c->digest, r->brief ? 3 : 16) != 0) {
        return SLICE_KEY_REUSED;
    }
    if (r->kind == RECORD_VM) {
        return SLICE_REPLAYED;
    }
    if (r->kind == RECORD_DONE) {
        return SLICE_DONE_ELSEWHERE;
    }
    if (!earmark_equal(&r->earmark, &c->replaces)) {
        return SLICE_BOUND;
    }
    bool before_a_loss = o->totals.lost_ms != 0 && r->created_ms <= o->totals.lost_ms;
    return before_a_loss && c->type != COMMAND_CANCEL ? SLICE_KEY_EXPIRED : SLICE_OK;
}

static struct oracle_record *record_for(struct oracle *o, const struct command *c,
                                        struct oracle_record *x)
{
    if (x != NULL) {
        return x;
    }
    if (!has_room(o)) {
        return NULL;
    }
    x = &o->records[o->count++];
    o->totals.records++;
    memset(x, 0, sizeof *x);
    x->r.key = c->key;
    x->r.machine = SLICE_NONE;
    (void)fly_copy_string(x->r.subject, sizeof x->r.subject, c->subject);
    return x;
}

static void last_life(struct oracle *o, struct oracle_record *x)
{
    bool minted = key_minted(&x->r.key);

    x->dying = ++o->dying;
    x->r.expires_ms = o->totals.slice_ms + (minted ? SLICE_KEY_LIFE_MS : SLICE_HASHED_KEY_LIFE_MS);
}

static void grant(struct oracle *o, const struct vm_terms *terms, const struct devices *picked,
                  struct slice_record *r)
{
    const int64_t lease_ms = o->totals.slice_ms + terms->lease_s * INT64_C(1000);

    r->tenure.whole = terms->whole;
    r->tenure.held = terms->lease_s != 0;
    r->tenure.reserved =
        terms->reserved || terms->whole || r->tenure.held || picked->kinds[0].count;
    if (terms->whole) {
        use_all(&o->machines[r->machine]);
        r->cores = o->machines[r->machine].cores;
        r->memory_bytes = o->machines[r->machine].memory_bytes;
    } else {
        r->tenure.devices = *picked;
    }
    if (r->tenure.held) {
        r->tenure.limit_ms = r->ends_ms;
        r->ends_ms = r->ends_ms != 0 && r->ends_ms < lease_ms ? r->ends_ms : lease_ms;
    }
}

static enum slice_code launch(struct oracle *o, const struct command *c, struct oracle_effects *out,
                              struct oracle_result *result, struct oracle_record **x)
{
    enum slice_code code = may_go_on(o, c, out->head.wall_ms, x);

    if (code != SLICE_OK) {
        return code;
    }
    if (strlen(c->name) + strlen(c->labels) > 78 || c->machine >= o->config.machines_max ||
        o->machines[c->machine].name[0] == '\0' || c->cores == 0 || c->memory_bytes == 0) {
        return SLICE_NO_ROOM;
    }
    struct slice_machine *m = &o->machines[c->machine];
    const struct reservation takes = c->terms.whole ? (struct reservation){0, 0} : RESERVED(c);
    struct devices picked;
    if (c->cores > SLICE_MACHINE_CORES_MAX || (c->terms.whole && m->vm_count > 0) ||
        !pick_devices(o, c->machine, &c->terms.devices, &picked) ||
        takes.millicores > m->cores * 1000 - m->millicores_used ||
        takes.memory_bytes > m->memory_bytes - m->memory_used_bytes) {
        return SLICE_NO_ROOM;
    }
    *x = record_for(o, c, *x);
    if (*x == NULL) {
        return SLICE_TABLE_FULL;
    }
    struct slice_record *r = &(*x)->r;
    m->millicores_used += takes.millicores;
    m->cores_used = (m->millicores_used + 999) / 1000;
    m->memory_used_bytes += takes.memory_bytes;
    m->vm_count++;
    o->totals.vms_created++;
    o->totals.vms_started++;
    r->kind = RECORD_VM;
    r->digest = c->digest;
    r->earmark = c->earmark;
    r->number = o->totals.vms_created;
    r->vm = vmid_make(o->totals.tag, r->number);
    if (c->name[0] == '\0') {
        r->named = out->head.version == 1 ? NAMED_BY_NUMBER : NAMED_BY_ID;
        (out->head.version == 1 ? vmid_name_1 : vmid_name)(r->vm, r->name);
    } else {
        (void)fly_copy_string(r->name, sizeof r->name, c->name);
    }
    (void)fly_copy_string(r->labels, sizeof r->labels, c->labels);
    r->machine = c->machine;
    r->cores = c->cores;
    r->reservation = c->reservation;
    r->memory_bytes = c->memory_bytes;
    r->state = c->type == COMMAND_RUN ? VM_CREATING : VM_STARTED;
    r->workload = c->workload;
    r->want = c->type == COMMAND_RUN ? VM_WANT_RUN : 0;
    r->turn = c->type == COMMAND_RUN;
    (void)fly_copy_string(r->machine_name, sizeof r->machine_name, m->name);
    (void)fly_copy_string(r->region, sizeof r->region, m->region);
    r->created_ms = out->head.wall_ms;
    if (c->type == COMMAND_LAUNCH_FOR) {
        r->ends_ms = o->totals.slice_ms + c->ttl_s * INT64_C(1000);
    }
    grant(o, &c->terms, &picked, r);
    vm_event(o, put_event(o, out, result, EVENT_VM_STARTED), r);
    r->seq = o->totals.seq;
    return SLICE_OK;
}

static enum slice_code bind(struct oracle *o, const struct command *c, int64_t wall_ms,
                            struct oracle_record **x)
{
    enum slice_code code = may_go_on(o, c, wall_ms, x);

    if (code == SLICE_BOUND && earmark_equal(&(*x)->r.earmark, &c->earmark)) {
        return SLICE_REPLAYED;
    }
    if (code != SLICE_OK) {
        return code;
    }
    *x = record_for(o, c, *x);
    if (*x == NULL) {
        return SLICE_TABLE_FULL;
    }
    (*x)->r.kind = RECORD_BOUND;
    (*x)->r.digest = c->digest;
    (*x)->r.earmark = c->earmark;
    (*x)->r.generation++;
    (*x)->r.created_ms = o->totals.slice_ms;
    return SLICE_OK;
}

static enum slice_code cancel(struct oracle *o, const struct command *c, int64_t wall_ms,
                              struct oracle_record **x)
{
    enum slice_code code = may_go_on(o, c, wall_ms, x);

    if (code == SLICE_CANCELLED) {
        return SLICE_REPLAYED;
    }
    if (code == SLICE_KEY_EXPIRED && o->totals.purged_mint_s < key_mint_s(&c->key)) {
        o->totals.purged_mint_s = key_mint_s(&c->key);
    }
    if (code != SLICE_OK) {
        return code;
    }
    *x = record_for(o, c, *x);
    if (*x == NULL) {
        return SLICE_TABLE_FULL;
    }
    (*x)->r.kind = RECORD_CANCELLED;
    last_life(o, *x);
    return SLICE_OK;
}

static enum slice_code done(struct oracle *o, const struct command *c, struct oracle_record **x)
{
    *x = find(o, c->subject, &c->key);
    if (*x == NULL) {
        return SLICE_NOT_FOUND;
    }
    struct slice_record *r = &(*x)->r;
    if (r->kind == RECORD_DONE && r->vm == c->vm) {
        return SLICE_REPLAYED;
    }
    if (r->kind == RECORD_BOUND && earmark_equal(&r->earmark, &c->earmark)) {
        r->kind = RECORD_DONE;
        r->vm = c->vm;
        return SLICE_OK;
    }
    return SLICE_NOT_FOUND;
}

static enum slice_code release(struct oracle *o, const struct command *c, struct oracle_record **x)
{
    *x = find(o, c->subject, &c->key);
    if (*x == NULL || (*x)->r.kind != RECORD_DONE || (*x)->r.vm != c->vm) {
        return SLICE_NOT_FOUND;
    }
    if ((*x)->r.expires_ms != 0) {
        return SLICE_REPLAYED;
    }
    last_life(o, *x);
    return SLICE_OK;
}

static const char *asker_at(const struct oracle_effects *out, const struct command *c);

static void note_revoker(const struct oracle_effects *out, const struct command *c,
                         struct vm_tenure *t)
{
    const char *by = asker_at(out, c);

    (void)fly_copy_string(t->revoked_by, sizeof t->revoked_by, by[0] != '\0' ? by : "unknown");
}

static enum slice_code destroy(struct oracle *o, const struct command *c,
                               struct oracle_effects *out, struct oracle_result *result,
                               struct oracle_record **x)
{
    *x = find_vm(o, c->vm);
    if (*x == NULL) {
        return SLICE_NOT_FOUND;
    }
    struct slice_record *r = &(*x)->r;
    const bool over = r->ends_ms != 0 && r->ends_ms <= o->totals.slice_ms;
    if (r->state == VM_DESTROYED || (c->type == COMMAND_EXPIRE && !over)) {
        return SLICE_REPLAYED;
    }
    struct slice_machine *m = &o->machines[r->machine];
    const bool was_revoked = r->tenure.revoked_by[0] != '\0';
    if (!was_revoked && c->note[0] != '\0' && r->turn == 0 && has_room_for_remarks(o)) {
        memcpy(r->tenure.end_reason, c->note, sizeof c->note);
        note_revoker(out, c, &r->tenure);
    }
    m->millicores_used -= m->whole ? m->millicores_used : RESERVED(r).millicores;
    m->cores_used = (m->millicores_used + 999) / 1000;
    m->memory_used_bytes -= m->whole ? m->memory_used_bytes : RESERVED(r).memory_bytes;
    m->whole = false;
    r->tenure.limit_ms = 0;
    memset(&r->tenure.devices, 0, sizeof r->tenure.devices);
    m->vm_count--;
    o->totals.vms_started--;
    r->state = VM_DESTROYED;
    r->ends_ms = 0;
    r->destroyed_ms = out->head.wall_ms;
    struct event *e = put_event(o, out, result, EVENT_VM_DESTROYED);
    vm_event(o, e, r);
    memcpy(e->note, was_revoked ? r->tenure.end_reason : c->note, sizeof e->note);
    r->machine = SLICE_NONE;
    r->seq = o->totals.seq;
    last_life(o, *x);
    return SLICE_OK;
}

static enum slice_code want(struct oracle *o, const struct command *c, struct oracle_effects *out,
                            struct oracle_result *result, struct slice_record *r)
{
    bool runs = r->state == VM_CREATING || r->state == VM_STARTED;
    bool stops = r->want == VM_WANT_STOP;

    if ((c->turn != 0 && c->turn != r->turn) || (c->want == VM_WANT_RUN && runs) ||
        (c->want == VM_WANT_STOP && stops)) {
        return SLICE_REPLAYED;
    }
    r->turn++;
    r->want = c->want == VM_WANT_STOP ? VM_WANT_STOP : VM_WANT_RUN;
    r->state = c->want == VM_WANT_STOP ? VM_STOPPING : VM_CREATING;
    memset(&r->seen, 0, sizeof r->seen);
    vm_event(o, put_event(o, out, result, EVENT_VM_CHANGED), r);
    r->seq = o->totals.seq;
    return SLICE_OK;
}

static enum slice_code observe(struct oracle *o, const struct command *c,
                               struct oracle_effects *out, struct oracle_result *result,
                               struct slice_record *r)
{
    static const bool may[3][VM_FAILED + 1] = {
        [VM_WANT_RUN] =
            {[VM_CREATING] = true, [VM_STARTED] = true, [VM_STOPPED] = true, [VM_FAILED] = true},
        [VM_WANT_STOP] = {[VM_STOPPING] = true, [VM_STOPPED] = true, [VM_FAILED] = true},
    };
    bool late = c->turn != r->turn || c->seq != r->seq;
    bool same = c->state == r->state && vm_seen_equal(&c->seen, &r->seen);

    if (late || same || c->state > VM_FAILED || !may[r->want][c->state]) {
        return SLICE_REPLAYED;
    }
    r->state = c->state;
    r->seen = c->seen;
    vm_event(o, put_event(o, out, result, EVENT_VM_CHANGED), r);
    r->seq = o->totals.seq;
    return SLICE_OK;
}

static enum slice_code run_command(struct oracle *o, const struct command *c,
                                   struct oracle_effects *out, struct oracle_result *result,
                                   struct oracle_record **x)
{
    *x = find_vm(o, c->vm);
    if (*x == NULL || (*x)->r.turn == 0) {
        *x = NULL;
        return SLICE_NOT_FOUND;
    }
    if ((*x)->r.state == VM_DESTROYED) {
        return SLICE_REPLAYED;
    }
    return (c->type == COMMAND_WANT ? want : observe)(o, c, out, result, &(*x)->r);
}

/* "": nobody is known. */
static const char *asker_at(const struct oracle_effects *out, const struct command *c)
{
    static const uint8_t zeros[FLY_KEY_SIZE];

    while (c->type != COMMAND_RELEASE || memcmp(c->key.bytes, zeros, sizeof zeros) != 0) {
        if (c-- == out->commands) {
            return "";
        }
    }
    return c->subject;
}

static enum slice_code judge_prolong(const struct oracle *o, const struct command *c,
                                     const struct vm_tenure *t, int64_t present_ms)
{
    const int64_t left_ms = present_ms - o->totals.slice_ms;
    const int64_t wanted_ms = c->ttl_s * INT64_C(1000) + (c->addition != 0 ? left_ms : 0);
    bool repeats = false;

    for (size_t i = 0; i < SLICE_ADDITIONS_MAX; i++) {
        repeats = repeats || (c->addition != 0 && t->additions[i] == c->addition);
    }
    if (present_ms == 0 || repeats || wanted_ms <= left_ms) {
        return SLICE_REPLAYED;
    }
    if (wanted_ms > c->most_s * INT64_C(1000)) {
        return SLICE_NO_ROOM;
    }
    return c->addition == 0 || t->additions[0] != 0 || has_room_for_remarks(o) ? SLICE_OK
                                                                               : SLICE_TABLE_FULL;
}

static enum slice_code lifetime(struct oracle *o, const struct command *c,
                                struct oracle_effects *out, struct oracle_result *result,
                                struct oracle_record **x)
{
    const int64_t now_ms = o->totals.slice_ms;
    int64_t end_ms = now_ms + c->ttl_s * INT64_C(1000);

    *x = find_vm(o, c->vm);
    if (*x == NULL || (*x)->r.turn != 0) {
        *x = NULL;
        return SLICE_NOT_FOUND;
    }
    struct slice_record *r = &(*x)->r;
    struct vm_tenure *t = &r->tenure;
    if (r->state == VM_DESTROYED || t->revoked_by[0] != '\0' ||
        (!t->held && c->type != COMMAND_EXTEND && c->type != COMMAND_PROLONG)) {
        return SLICE_REPLAYED;
    }
    int64_t *present_ms = t->held ? &t->limit_ms : &r->ends_ms;
    const bool is_cut = c->type == COMMAND_EXTEND && (*present_ms == 0 || end_ms < *present_ms);
    const enum slice_code code =
        c->type == COMMAND_PROLONG ? judge_prolong(o, c, t, *present_ms) : SLICE_OK;
    if (code != SLICE_OK) {
        return code;
    }
    if (c->type == COMMAND_RENEW || c->type == COMMAND_LENGTHEN) {
        end_ms = t->limit_ms != 0 && end_ms > t->limit_ms ? t->limit_ms : end_ms;
        r->ends_ms = end_ms > r->ends_ms ? end_ms : r->ends_ms;
        if (c->type == COMMAND_RENEW) {
            return SLICE_OK;
        }
    } else if (c->type == COMMAND_REVOKE) {
        if (has_room_for_remarks(o)) {
            memcpy(t->end_reason, c->note, sizeof c->note);
        }
        note_revoker(out, c, t);
    } else if (c->type == COMMAND_KEEP) {
        t->held = false;
        t->limit_ms = 0;
        r->ends_ms = end_ms;
        t->extended_s = c->ttl_s;
        t->announced_ms = now_ms;
    } else if (c->type == COMMAND_PROLONG && c->addition != 0) {
        memmove(t->additions + 1, t->additions, sizeof t->additions - sizeof t->additions[0]);
        t->additions[0] = c->addition;
        *present_ms += c->ttl_s * INT64_C(1000);
    } else {
        const bool shortens = end_ms < *present_ms;
        *present_ms = end_ms;
        if (!shortens && t->extended_s == c->ttl_s && now_ms < t->announced_ms + 60000) {
            return SLICE_OK;
        }
        t->extended_s = c->ttl_s;
        t->announced_ms = now_ms;
    }
    struct event *e = put_event(o, out, result, EVENT_VM_CHANGED);
    vm_event(o, e, r);
    e->shortened = is_cut;
    if (c->type == COMMAND_REVOKE) {
        memcpy(e->note, c->note, sizeof e->note);
    }
    r->seq = o->totals.seq;
    return SLICE_OK;
}

/* The time since the entry before a leader's first one does not count for leases. */
static void lead_lifetimes(struct oracle *o)
{
    for (uint32_t i = 0; i < o->count; i++) {
        struct slice_record *r = &o->records[i].r;
        if (!r->brief && r->ends_ms != 0) {
            r->ends_ms += r->tenure.held ? o->totals.slice_ms - o->before.slice_ms : 0;
            if (o->totals.wall_ms - o->before.wall_ms > 24 * 3600 * 1000) {
                r->tenure.extended_s = 0;
            }
        }
    }
}

static enum slice_code loss(struct oracle *o, const struct command *c, int64_t wall_ms)
{
    uint64_t seen = o->totals.seq;
    int64_t wall_s = wall_ms / 1000;

    if (c->incarnation == o->totals.incarnation) {
        if (c->seq <= seen) {
            return SLICE_REPLAYED;
        }
    } else {
        for (int i = 0; i < SLICE_LOST_MAX; i++) {
            if (o->totals.lost[i] == c->incarnation) {
                return SLICE_REPLAYED;
            }
        }
    }
    seen = c->seq > seen ? c->seq : seen;
    if (c->incarnation == 0 || seen + c->margin > VMID_NUMBER_MAX ||
        c->margin < SLICE_LOSS_MARGIN || c->margin > VMID_NUMBER_MAX || c->seq > VMID_NUMBER_MAX) {
        return SLICE_NO_ROOM;
    }
    if (c->incarnation != o->totals.incarnation) {
        for (int i = SLICE_LOST_MAX - 1; i > 0; i--) {
            o->totals.lost[i] = o->totals.lost[i - 1];
        }
        o->totals.lost[0] = c->incarnation;
    }
    o->totals.lost_ms = o->totals.slice_ms;
    o->totals.seq = seen + c->margin;
    o->totals.vms_created = o->totals.seq;
    if (wall_s > 0 && wall_s <= UINT32_MAX && wall_s > o->totals.purged_mint_s) {
        o->totals.purged_mint_s = (uint32_t)wall_s;
    }
    return SLICE_OK;
}

static enum slice_code run(struct oracle *o, const struct command *c, struct oracle_effects *out,
                           struct oracle_result *result, struct oracle_record **x)
{
    int64_t wall_ms = out->head.wall_ms;

    if (c->type == COMMAND_FOUND) {
        if (o->totals.tag != 0 || c->tag == 0 || c->tag > FLY_TAG_MAX || c->machines_max == 0 ||
            c->records_max == 0) {
            return SLICE_STALE;
        }
        o->totals.tag = c->tag;
        o->totals.incarnation = c->incarnation;
        o->totals.founded_ms = out->head.wall_ms;
        o->totals.machines_max = c->machines_max;
        o->totals.records_max = c->records_max;
        return SLICE_OK;
    }
    if (o->totals.tag == 0) {
        return SLICE_STALE;
    }
    if (c->type == COMMAND_LEAD) {
        if (c->term <= o->totals.term) {
            return SLICE_STALE;
        }
        o->totals.term = c->term;
        o->totals.boot = out->head.boot;
        lead_lifetimes(o);
        return SLICE_OK;
    }
    if (out->head.boot != o->totals.boot) {
        return SLICE_STALE;
    }
    switch (c->type) {
    case COMMAND_LOSS:
        return loss(o, c, wall_ms);
    case COMMAND_MEMORY:
        if (c->memory_bytes < SLICE_MEMORY_MIN || c->memory_bytes < memory_used(o)) {
            return SLICE_NO_ROOM;
        }
        o->totals.memory_max = c->memory_bytes;
        o->totals.whole_max = c->whole_max;
        return SLICE_OK;
    case COMMAND_SERIES:
        o->totals.series = true;
        return SLICE_OK;
    case COMMAND_MACHINE_ADD:
    case COMMAND_MACHINE_RESIZE:
    case COMMAND_MACHINE_REMOVE:
    case COMMAND_MACHINE_CORDON:
    case COMMAND_MACHINE_UNCORDON:
    case COMMAND_MACHINE_EQUIP:
        return machine_command(o, c, out, result);
    case COMMAND_LAUNCH:
    case COMMAND_LAUNCH_FOR:
    case COMMAND_RUN:
        return launch(o, c, out, result, x);
    case COMMAND_WANT:
    case COMMAND_OBSERVE:
        return run_command(o, c, out, result, x);
    case COMMAND_BIND:
        return bind(o, c, wall_ms, x);
    case COMMAND_DONE:
        return done(o, c, x);
    case COMMAND_CANCEL:
        return cancel(o, c, wall_ms, x);
    case COMMAND_DESTROY:
    case COMMAND_EXPIRE:
        return destroy(o, c, out, result, x);
    case COMMAND_EXTEND:
    case COMMAND_PROLONG:
    case COMMAND_RENEW:
    case COMMAND_LENGTHEN:
    case COMMAND_KEEP:
    case COMMAND_REVOKE:
        return lifetime(o, c, out, result, x);
    case COMMAND_RELEASE:
        return release(o, c, x);
    case COMMAND_FOUND:
    case COMMAND_LEAD:
    case COMMAND_LAUNCH_NEXT:
    case COMMAND_LABELLED:
    case COMMAND_CONDITIONAL: /* test_conditions.c covers these three */
    case COMMAND_MACHINE_DESCRIBE:
    case COMMAND_MACHINE_ADD_DESCRIBED:
    case COMMAND_TERMED:
    case COMMAND_EXPLAINED:
    case COMMAND_MACHINE_CORDON_NOTED: /* see test_sharing.c */
    case COMMAND_CARE:                 /* see tests/sim/launch/cleaning.h */
    case COMMAND_DATED:
    case COMMAND_STAMP:
    case COMMAND_UNTIL:
    case COMMAND_ACCESS: /* see tests/sim/launch/handover.h for these two */
    case COMMAND_SUCCEEDING:
    case COMMAND_SHORTEN: /* see test_shorten.c */
    case COMMAND_START:   /* see tests/sim/launch/booking.h */
    case COMMAND_CLOCK:   /* only a node with a timeline proposes it: see test_slice_clock.c */
    default:
        FLY_UNREACHABLE();
    }
}

/* A launch is its subject's; else whoever released the key of zeros last, in this batch. */
static void tell_asker(const struct oracle_effects *out, uint32_t at, const struct oracle_record *x,
                       struct event *e)
{
    const struct command *c = &out->commands[at];
    const char *by = "";

    if (e->type == EVENT_VM_DESTROYED && x->r.tenure.revoked_by[0] != '\0') {
        by = x->r.tenure.revoked_by;
    } else if (c->type == COMMAND_WANT || c->type == COMMAND_DESTROY || c->type == COMMAND_EXTEND ||
               c->type == COMMAND_PROLONG || c->type == COMMAND_REVOKE || c->type == COMMAND_KEEP ||
               c->type == COMMAND_MACHINE_CORDON || c->type == COMMAND_MACHINE_UNCORDON) {
        by = asker_at(out, c);
    } else if (e->type == EVENT_VM_STARTED) {
        by = c->subject;
    }
    (void)fly_copy_string(e->by, sizeof e->by, by);
}

enum fly_status oracle_apply(struct oracle *o, const uint8_t *data, size_t size,
                             struct oracle_effects *out)
{
    struct fly_reader r = fly_reader_over(data, size);
    enum fly_status status = entry_head_decode(&r, &out->head, NULL);

    for (uint32_t i = 0; status == FLY_OK && i < out->head.count; i++) {
        out->commands[i] = i > 0 ? out->commands[i - 1] : (struct command){.type = 0};
        status = entry_command_decode(&r, &out->commands[i], NULL);
        if (status == FLY_OK && out->commands[i].type == COMMAND_MEMORY &&
            out->commands[i].memory_bytes > o->config.memory_max) {
            status = FLY_RESOURCE_EXHAUSTED;
        }
    }
    if (status == FLY_OK && !fly_reader_done(&r)) {
        status = FLY_DATA_LOSS;
    }
    if (status != FLY_OK) {
        return status;
    }
    out->count = out->head.count;
    out->event_count = 0;
    o->before = o->totals;
    o->totals.wall_ms = out->head.wall_ms;
    if (o->totals.slice_ms < out->head.slice_ms) {
        o->totals.slice_ms = out->head.slice_ms;
    }
    shorten(o);
    forget_the_old(o);
    for (uint32_t i = 0; i < out->count; i++) {
        struct oracle_record *x = NULL;
        struct oracle_result *result = &out->results[i];
        result->event = SLICE_NONE;
        bool in_vain = out->commands[i].follows && result[-1].code != SLICE_OK &&
                       result[-1].code != SLICE_REPLAYED;
        result->code = in_vain ? result[-1].code : run(o, &out->commands[i], out, result, &x);
        if (result->event != SLICE_NONE) {
            tell_asker(out, i, x, &out->events[result->event]);
        }
        result->has_record = x != NULL;
        if (x != NULL) {
            result->record = x->r;
        }
    }
    return FLY_OK;
}

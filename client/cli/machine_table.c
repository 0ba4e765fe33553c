#include "client/cli/machine_table.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/lib/output/holding.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/care_wire.h"
#include "proto/model/devices.h"
#include "proto/model/machine.h"

enum { HOST_TEXT_SIZE = 512, OWNERS_TEXT_SIZE = 256 };

/* --- machines --- */

/* "free" in JSON says only that some memory is unreserved, so the table says "up". */
static const char *state_of(const Fly__V1__Machine *m)
{
    return strcmp(m->state, "free") == 0 ? "up" : m->state;
}

/* "AMD EPYC (amd64), load 0.42, 21.9 GB of 25.3 GB free, up 6 h, node 20.20.2": as much as fits. */
static void host_text(const Fly__V1__Host *host, char *out, size_t max)
{
    char memory_free[FLY_TIME_TEXT_SIZE];
    char memory_total[FLY_TIME_TEXT_SIZE];
    char up[COMMAND_AGE_TEXT];
    const bool named = host->model[0] != '\0';

    fly_size_format(host->memory_free_bytes, memory_free);
    fly_size_format(host->memory_bytes, memory_total);
    command_age_text(host->uptime_s <= UINT32_MAX ? host->uptime_s * 1000 : 0, up);
    size_t used = 0;

    fly_text_append(out, max, &used, "%s%s%s%s, load %.2f, %s of %s free, up %s", host->model,
                    named ? " (" : "", host->arch, named ? ")" : "", host->load, memory_free,
                    memory_total, up);
    for (size_t i = 0; i < host->n_runtimes; i++) {
        const Fly__V1__HostRuntime *runtime = host->runtimes[i];
        fly_text_append(out, max, &used, ", %s%s%s", runtime->name,
                        runtime->version[0] != '\0' ? " " : "", runtime->version);
    }
}

static const char *care_text(const Fly__V1__Machine *m, char out[static CARE_TEXT_SIZE])
{
    return m->care != NULL ? care_describe(m->care, fly_clock_wall_ms(), out) : "";
}

/* "ana,ben" */
static void owners_text(struct machine_holders holders, char out[static OWNERS_TEXT_SIZE])
{
    size_t used = 0;

    fly_text_append(out, OWNERS_TEXT_SIZE, &used, "%s", holders.are_unknown ? "unknown" : "");
    for (size_t i = 0; i < holders.count; i++) {
        size_t first = 0;
        while (strcmp(holders.vms[first]->subject, holders.vms[i]->subject) != 0) {
            first++;
        }
        if (first == i) {
            fly_text_append(out, OWNERS_TEXT_SIZE, &used, "%s%s", i > 0 ? "," : "",
                            holders.vms[i]->subject);
        }
    }
}

/* The end of the reservation that lasts longest. */
static void end_text(struct machine_holders holders, char out[static FLY_TIME_TEXT_SIZE])
{
    int64_t latest_ms = 0;

    out[0] = '\0';
    for (size_t i = 0; i < holders.count; i++) {
        const int64_t end_ms = holding_end_ms(holders.vms[i]);
        if ((end_ms != 0 ? end_ms : INT64_MAX) > latest_ms) {
            latest_ms = end_ms != 0 ? end_ms : INT64_MAX;
            (void)holding_end(holders.vms[i], out);
        }
    }
}

static void add_machine(struct table *table, const Fly__V1__Machine *m,
                        struct machine_holders holders)
{
    const struct machine_room room = machine_room_text(m);
    char host[HOST_TEXT_SIZE] = "-";
    char cordon[MACHINE_CORDON_TEXT_SIZE];
    char owners[OWNERS_TEXT_SIZE];
    char end[FLY_TIME_TEXT_SIZE];
    char devices[DEVICE_SHARES_SIZE];
    char care[CARE_TEXT_SIZE];

    if (m->host != NULL) {
        host_text(m->host, host, sizeof host);
    }
    (void)machine_cordon_text(m, cordon);
    owners_text(holders, owners);
    end_text(holders, end);
    (void)devices_format_shares(m->devices, m->devices_free, devices);
    FLY_CHECK(table_add(table,
                        (const char *const[]){m->name, m->region, m->slice, room.cores, room.memory,
                                              state_of(m), host, m->address, m->labels, cordon,
                                              owners, end, devices, care_text(m, care), m->teams}));
}

struct table *machine_table(const struct machine_list *list, const struct holders *holders)
{
    static const struct table_column columns[] = {{"NAME", false},
                                                  {"REGION", false},
                                                  {"SLICE", false},
                                                  {"CORES FREE/TOTAL", true},
                                                  {"MEMORY FREE/TOTAL", true},
                                                  {"STATE", false},
                                                  {"HOST", false},
                                                  {"ADDRESS", false},
                                                  {"LABELS", false},
                                                  {"CORDON", false},
                                                  {"OWNER", false},
                                                  {"ENDS", false},
                                                  {"DEVICES FREE/TOTAL", false},
                                                  {"CARE", false},
                                                  {"TEAMS", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    bool has_listed_address = false;

    TABLE_OPTIONAL(table, "HOST", "LABELS", "CORDON", "OWNER", "ENDS", "DEVICES FREE/TOTAL", "CARE",
                   "TEAMS");
    TABLE_RANK(table, "OWNER", "ENDS", "CARE", "CORDON", "TEAMS", "DEVICES FREE/TOTAL",
               "MEMORY FREE/TOTAL", "CORES FREE/TOTAL", "REGION", "LABELS", "ADDRESS", "SLICE");
    table_set_content(table, "LABELS", TABLE_SENTENCES);
    table_set_content(table, "HOST", TABLE_EXPLANATIONS);
    table_set_content(table, "CORDON", TABLE_SENTENCES);
    table_set_content(table, "CARE", TABLE_SENTENCES);
    table_set_content(table, "OWNER", TABLE_SENTENCES);
    table_set_content(table, "ENDS", TABLE_ENDS);
    machine_list_sort(list->machines, list->count);
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        const struct machine_holders on_it = holders_on_machine(holders, m);
        has_listed_address = has_listed_address || (m->address[0] != '\0' && m->host == NULL);
        if (on_it.count > 0 || m->care != NULL) {
            table_rank_strictly(table);
        }
        add_machine(table, m, on_it);
    }
    if (!has_listed_address) {
        table_keep_for_pipe(table, "ADDRESS");
    }
    return table;
}

/* --- candidates --- */

/* Empty for 0. */
static const char *end_cell(int64_t ms, char out[static FLY_TIME_TEXT_SIZE])
{
    out[0] = '\0';
    if (ms != 0) {
        fly_time_format(ms, out);
    }
    return out;
}

struct table *machine_table_of_candidates(const Fly__V1__CandidatesReply *reply)
{
    static const struct table_column columns[] = {
        {"MACHINE", false},      {"REGION", false},    {"CORES FREE", true}, {"MEMORY FREE", true},
        {"FITS", true},          {"AGE", true},        {"ADDRESS", false},   {"LABELS", false},
        {"DEVICES FREE", false}, {"FREE UNTIL", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_OPTIONAL(table, "ADDRESS", "LABELS", "DEVICES FREE", "FREE UNTIL");
    TABLE_RANK(table, "FREE UNTIL", "DEVICES FREE", "CORES FREE", "MEMORY FREE", "REGION",
               "ADDRESS", "LABELS", "AGE");
    table_set_content(table, "LABELS", TABLE_SENTENCES);
    table_set_content(table, "FREE UNTIL", TABLE_STARTS); /* so it is rounded down */
    for (size_t i = 0; i < reply->n_candidates; i++) {
        const Fly__V1__Candidate *c = reply->candidates[i];
        char cores[CORES_TEXT_SIZE];
        char memory[FLY_TIME_TEXT_SIZE];
        char fits[24];
        char age[32];
        char free[DEVICE_SHARES_SIZE];
        char until[FLY_TIME_TEXT_SIZE];
        (void)machine_free_cores_text(c->cores_free, c->extra_millicores_free, cores);
        fly_size_format(c->memory_free_bytes, memory);
        (void)snprintf(fits, sizeof fits, "%llu", (unsigned long long)c->fits);
        (void)snprintf(age, sizeof age, "%llu ms", (unsigned long long)c->age_ms);
        FLY_CHECK(table_add(
            table, (const char *const[]){c->machine, c->region, cores, memory, fits, age,
                                         c->address, c->labels,
                                         devices_format_shares(c->devices, c->devices_free, free),
                                         end_cell(c->free_until_ms, until)}));
    }
    return table;
}

/* --- why --- */

bool machine_has_vm(const Fly__V1__Machine *m, const Fly__V1__Vm *vm)
{
    return vm != NULL && strcmp(m->name, vm->machine) == 0 && strcmp(m->slice, vm->slice) == 0;
}

int64_t machine_free_until_ms(const struct placing_verdict *verdict)
{
    return verdict->until_ms != STAY_ENDLESS ? verdict->until_ms : 0;
}

void machine_why_words(uint32_t lacks, uint64_t fits, char out[static PLACING_WORDS_SIZE])
{
    placing_words(lacks, out);
    if (lacks == 0) {
        (void)snprintf(out, PLACING_WORDS_SIZE, "has capacity for %llu", (unsigned long long)fits);
    }
}

struct table *machine_table_of_lacks(const struct machine_list *list,
                                     const struct placing_spec *spec, const Fly__V1__Vm *vm)
{
    static const struct table_column columns[] = {{"MACHINE", false},
                                                  {"REGION", false},
                                                  {"CORES FREE/TOTAL", true},
                                                  {"MEMORY FREE/TOTAL", true},
                                                  {"WHY NOT", false},
                                                  {"CORDON", false},
                                                  {"CARE", false},
                                                  {"FREE UNTIL", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_OPTIONAL(table, "CORDON", "CARE", "FREE UNTIL");
    table_set_content(table, "FREE UNTIL", TABLE_STARTS); /* so it is rounded down */
    TABLE_RANK(table, "FREE UNTIL", "CARE", "CORDON", "CORES FREE/TOTAL", "MEMORY FREE/TOTAL",
               "REGION");
    table_set_content(table, "CORDON", TABLE_SENTENCES);
    table_set_content(table, "CARE", TABLE_SENTENCES);
    machine_list_sort(list->machines, list->count);
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        const struct machine_room room = machine_room_text(m);
        char why[PLACING_WORDS_SIZE];
        char cordon[MACHINE_CORDON_TEXT_SIZE];
        char care[CARE_TEXT_SIZE];
        char until[FLY_TIME_TEXT_SIZE];
        const struct placing_verdict verdict = placing_judge_message(m, spec);
        machine_why_words(verdict.lacks, verdict.fits, why);
        FLY_CHECK(table_add(
            table, (const char *const[]){m->name, m->region, room.cores, room.memory,
                                         machine_has_vm(m, vm) ? "the VM is here" : why,
                                         machine_cordon_text(m, cordon), care_text(m, care),
                                         end_cell(machine_free_until_ms(&verdict), until)}));
    }
    return table;
}

#include "tests/e2e/tools/audit_jobs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/vmid.h"

static void *grow(void *items, size_t *room, size_t size)
{
    *room = 2 * *room + 1024;
    items = realloc(items, *room * size);
    FLY_CHECK(items != NULL);
    return items;
}

void audit_jobs_entry(struct audit_jobs *a, const struct slice_state *s)
{
    const struct work_effects *e = work_effects(slice_work(s));

    for (uint32_t i = 0; i < e->count; i++) {
        if (e->types[i] != WORK_DONE || e->results[i].code != WORK_OK) {
            continue;
        }
        if (a->worked_count == a->worked_room) {
            a->worked = grow(a->worked, &a->worked_room, sizeof *a->worked);
        }
        a->worked[a->worked_count++] = vmid_make(slice_totals(s)->tag, e->results[i].number);
    }
}

static void read_text(const struct work *w, uint32_t blocks, uint32_t size, char out[static 64])
{
    char who[WORK_NAME_SIZE];
    const uint32_t left = work_read_who(w, blocks, size, who);

    if (left < 64) {
        work_read(w, blocks, size, (uint8_t *)out);
        out[left] = '\0';
    }
}

void audit_jobs_slice(struct audit_jobs *a, const struct slice_state *s)
{
    const struct work *w = slice_work(s);

    for (uint32_t slot = 0; slot < work_job_slots(w); slot++) {
        const struct work_job *job = work_job_at(w, slot);
        if (job->number == 0) {
            continue;
        }
        if (a->count == a->room) {
            a->jobs = grow(a->jobs, &a->room, sizeof *a->jobs);
        }
        struct audit_job *to = &a->jobs[a->count++];
        *to = (struct audit_job){.id = vmid_make(slice_totals(s)->tag, job->number),
                                 .place = job->place};
        read_text(w, job->data, job->data_size, to->data);
        read_text(w, job->result, job->result_size, to->result);
    }
}

static int by_id(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a;
    const uint64_t y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static void find(struct audit_jobs *a, const char *what, uint64_t id, const char *words)
{
    char text[VMID_TEXT_SIZE];

    vmid_format(id, text);
    a->finding(a->user, what, text, words);
}

void audit_jobs_end(struct audit_jobs *a, bool complete)
{
    if (a->count > 0) {
        qsort(a->jobs, a->count, sizeof *a->jobs, by_id);
    }
    if (a->worked_count > 0) {
        qsort(a->worked, a->worked_count, sizeof *a->worked, by_id);
    }
    for (size_t i = 1; i < a->worked_count; i++) {
        if (a->worked[i] == a->worked[i - 1]) {
            find(a, "two-results", a->worked[i], "the log took two results of this job");
        }
    }
    for (size_t i = 0; i < a->count && complete; i++) {
        if (a->jobs[i].place < WORK_WORKED) {
            find(a, "stuck", a->jobs[i].id, "this job has not ended");
        }
    }
}

bool audit_jobs_line(struct audit_jobs *a, const char *where, const json_t *line)
{
    const char *id = json_string_value(json_object_get(line, "job"));
    const char *data = json_string_value(json_object_get(line, "data"));
    const char *result = json_string_value(json_object_get(line, "result"));
    uint64_t number = 0;

    if (id == NULL) {
        return false;
    }
    a->told++;
    const struct audit_job *job = vmid_parse(id, &number) && a->count > 0
                                      ? bsearch(&number, a->jobs, a->count, sizeof *a->jobs, by_id)
                                      : NULL;
    if (job == NULL) {
        a->finding(a->user, "lost", where, "this job was accepted, and is in no log");
    } else if (data != NULL && strcmp(job->data, data) != 0) {
        a->finding(a->user, "other-data", where, "this job has other data in the log");
    } else if (result != NULL && strcmp(job->result, result) != 0) {
        a->finding(a->user, "other-result", where,
                   "this result was taken, and the log has another");
    }
    return true;
}

void audit_jobs_fini(struct audit_jobs *a)
{
    free(a->jobs);
    free(a->worked);
}

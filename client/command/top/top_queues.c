/*
 * top_queues - queues of jobs: how many wait and fail, and how fast they are done.
 */
#include <stdlib.h>
#include <string.h>

#include "client/command/top/top_parts.h"
#include "client/lib/output/text.h"

enum { COUNT_WIDTH = 9, COUNTS = 4 };

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct top_queue *)a)->name, ((const struct top_queue *)b)->name);
}

static const struct top_queue *find(const struct top_queue *queues, uint32_t count,
                                    const char *name)
{
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(queues[i].name, name) == 0) {
            return &queues[i];
        }
    }
    return NULL;
}

static void put_queue(struct top_queue *to, const Fly__V1__WorkQueue *from,
                      const struct top_queue *before, int64_t now_ms)
{
    to->waiting = from->pending + from->accepted;
    to->working = from->working;
    to->failed = from->failed;
    to->workers = from->workers;
    to->done = from->worked_total + from->failed_total;
    to->told_ms = now_ms;
    to->done_per_s =
        before != NULL && now_ms > before->told_ms && to->done >= before->done
            ? 1000.0 * (double)(to->done - before->done) / (double)(now_ms - before->told_ms)
            : 0;
}

void top_model_put_queues(struct top_model *model, const Fly__V1__WorkReply *reply, int64_t now_ms)
{
    struct top_queue now[TOP_QUEUES_MAX];
    uint32_t count = 0;

    for (size_t i = 0; i < reply->n_queues && count < TOP_QUEUES_MAX; i++) {
        struct top_queue *to = &now[count++];
        *to = (struct top_queue){.waiting = 0};
        text_clean(reply->queues[i]->name, to->name, sizeof to->name);
        put_queue(to, reply->queues[i], find(model->queues, model->queue_count, to->name), now_ms);
    }
    qsort(now, count, sizeof now[0], by_name);
    memcpy(model->queues, now, count * sizeof now[0]);
    model->queue_count = count;
}

void top_draw_queues(const struct top_drawing *d, struct top_box box)
{
    struct top_view *view = d->view;
    const uint32_t name =
        box.columns > COUNTS * COUNT_WIDTH + 4 ? box.columns - COUNTS * COUNT_WIDTH : box.columns;

    top_list_fit(&view->queues, d->model->queue_count, box.rows);
    for (uint32_t i = 0; i < box.rows && view->queues.top + i < view->queues.count; i++) {
        const struct top_queue *q = &d->model->queues[view->queues.top + i];
        const bool cursor =
            view->pane == TOP_PANE_QUEUES && view->queues.top + i == view->queues.at;
        const enum top_style style = cursor          ? TOP_CURSOR
                                     : d->old        ? TOP_DIM
                                     : q->failed > 0 ? TOP_WARN
                                                     : TOP_PLAIN;
        top_print(d->screen, box.row + i, box.column, name, style, " %s", q->name);
        if (name < box.columns) {
            top_print(d->screen, box.row + i, box.column + name, box.columns - name, style,
                      "%*u%*u%*u%*.1f/s", COUNT_WIDTH, q->waiting, COUNT_WIDTH, q->working,
                      COUNT_WIDTH, q->failed, COUNT_WIDTH - 2, q->done_per_s);
        }
    }
}

void top_draw_queue_detail(const struct top_drawing *d, struct top_box box)
{
    if (d->model->queue_count == 0) {
        return;
    }
    const struct top_queue *q = &d->model->queues[d->view->queues.at];
    top_print(d->screen, box.row, box.column, box.columns, TOP_PLAIN,
              " %s  %u waiting, %u running on %u workers, %u failed, %llu finished", q->name,
              q->waiting, q->working, q->workers, q->failed, (unsigned long long)q->done);
}

#include "client/deploy/program/serving.h"

#include "client/source/detect/python_serving.h"

static void move_tmp_to_disk(struct deploy *d)
{
    struct deploy_target *t = &d->target;

    /* An app of any kind adopts the habit, because it may become a program later. */
    if (!app_follows(&d->plan.app, "tmp_on_disk") || d->plan.app.kind != APP_PROGRAM) {
        return;
    }
    for (size_t i = 0; i < t->process_count; i++) {
        Fly__V1__Workload *w = &t->processes[i].program->workload;
        w->tmp_on_disk = w->image == NULL;
    }
}

void serving_prepare(struct deploy *d)
{
    struct deploy_plan *plan = &d->plan;
    Fly__V1__Workload *w = &plan->input.program.workload;

    move_tmp_to_disk(d);
    python_prepare_server(&plan->app, plan->source.path);
    if (plan->app.serving[0] == '\0') {
        return;
    }
    if (w->image != NULL) {
        app_image_script(&plan->app, plan->app.start, plan->script);
    } else {
        app_script(&plan->app, true, plan->script);
    }
    w->command[w->n_command - 1] = plan->script;
}

#include "node/apps/extensions.h"

#include "node/apps/parts.h"
#include "node/apps/progress.h"

void apps_use_standbys(struct front *f, const struct standby_hooks *hooks)
{
    reconciler_of(f)->standby = hooks;
}

void apps_use_domains(struct front *f, const struct domain_set *domains)
{
    reconciler_of(f)->domains = domains;
}

void apps_use_request_logs(struct front *f, apps_request_log *find)
{
    reconciler_of(f)->request_log = find;
}

void apps_use_run_ages(struct front *f, apps_run_age *find)
{
    reconciler_of(f)->run_age = find;
}

struct reconciler *apps_reconciler(const struct front *f)
{
    return reconciler_of(f);
}

bool apps_host_stores(const struct front *f, const Fly__V1__App *app,
                      const Fly__V1__AppProcess *process)
{
    const struct app_entry *entry = table_find(&reconciler_of(f)->table, app->name, app->owner);
    const struct stock *stock = progress_find(entry, process->release, process->digest);

    return stock != NULL && stock->state == APP_STOCK_STORED;
}

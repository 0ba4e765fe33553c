#include "node/platform/apps/records/extensions.h"

#include "node/platform/apps/records/shared_state.h"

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

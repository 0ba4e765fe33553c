#include "client/command/apps/secret_references.h"

#include "client/deploy/kept/filled.h"
#include "client/lib/input/template.h"

static bool lists(const json_t *record, const char *list, const char *name)
{
    return json_object_get(json_object_get(record, list), name) != NULL;
}

void secret_references_say(const struct deploy_target *t, const struct deploy_process *p,
                           const json_t *seen, const char *name, bool sets)
{
    const json_t *record = filled_read(&p->program->variables);
    const json_t *kind = json_object_get(seen, name);
    const bool fills = kind != NULL && json_integer_value(kind) != TEMPLATE_SKIPPED;
    const bool in_file = lists(record, "files", name);

    if (p == &t->processes[0] && sets && lists(record, "later", name)) {
        command_say(t->command,
                    "warning: the Compose file has a ${%s} that only a deploy can fill: run "
                    "`flyrpc deploy`",
                    name);
    } else if (deploy_target_includes(t, p) && sets && lists(record, "later", name)) {
        command_say(t->command,
                    "warning: %s has a ${%s} that only a deploy can fill: run `flyrpc deploy`",
                    p->name, name);
    }
    if (!deploy_target_includes(t, p)) {
        if (sets && (fills || in_file) &&
            json_object_get(filled_secrets(&p->program->variables), name) == NULL) {
            command_say(t->command, "%s also uses ${%s}, but does not get the secret of %s",
                        p->name, name, t->service);
        }
        return;
    }
    if (fills) {
        command_say(t->command,
                    sets ? "the secret fills ${%s} in %s"
                         : "warning: ${%s} in %s falls back to its value without the secret, which "
                           "may be empty",
                    name, p->name);
    }
    if (in_file) {
        command_say(t->command,
                    "warning: a file that %s mounts keeps the earlier value of ${%s} until you run "
                    "`flyrpc deploy`",
                    p->name, name);
    }
}

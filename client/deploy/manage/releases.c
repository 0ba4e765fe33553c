/* flyrpc releases, rollback - what hosts keep of an app, and the way back to it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/deploy/deploy_rollout.h"
#include "client/lib/output/text.h"
#include "client/redeploy/attached.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

static void put_table(const struct deploy_releases *of)
{
    static const struct table_column columns[] = {
        {"RELEASE", true}, {"DEPLOYED", false}, {"FROM", false}, {"REPLICAS", true}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char number[16];
    char copies[16];
    char time[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < of->count; i++) {
        const struct deploy_release *one = &of->list[i];
        (void)snprintf(number, sizeof number, "%u", one->number);
        (void)snprintf(copies, sizeof copies, "%u", one->vms);
        fly_time_format(one->time_ms, time);
        FLY_CHECK(table_add(table, (const char *const[]){number, time, one->source, copies}));
    }
    table_finish(table, stdout);
}

static void put_json(const struct deploy_releases *of)
{
    char time[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < of->count; i++) {
        const struct deploy_release *one = &of->list[i];
        fly_time_format(one->time_ms, time);
        command_put_json_element(json_pack("{s:i,s:s,s:s,s:i,s:s?,s:s?}", "release",
                                           (int)one->number, "deployed_at", time, "from",
                                           one->source, "copies", (int)one->vms, "repository",
                                           one->address[0] != '\0' ? one->address : NULL, "branch",
                                           one->branch[0] != '\0' ? one->branch : NULL),
                                 i);
    }
    command_end_json_elements(of->count);
}

COMMAND_MAIN(command_releases)
{
    static struct deploy_releases releases;
    const struct command_spec spec = {
        .name = "flyrpc releases",
        .args_doc = "APP",
        .doc = "Lists the releases of an app that are stored on its hosts.\v"
               "'flyrpc rollback APP' restores an earlier release.",
        .words_min = 1,
        .words_max = 1,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    int code = deploy_releases_find(&releases, &command, command_plain(command.words[0]));
    if (code == EXIT_DONE && releases.count == 0 && releases.missing[0] == '\0') {
        code = command_fail_text(
            &command, "no host stores a release of this app: 'flyrpc apps' lists the running apps");
    } else if (code == EXIT_DONE) {
        command.json ? put_json(&releases) : put_table(&releases);
    }
    if (code == EXIT_DONE && releases.missing[0] != '\0') {
        command_say(&command, "incomplete result: %s does not answer", releases.missing);
        code = EXIT_TRY_AGAIN;
    }
    return command_end(&command, code);
}

/* Releases that `secrets` or `scale` made of the current deploy are skipped: a rollback keeps the
 * current secrets and size, so it would change nothing. */
static bool is_default_target(const struct deploy_rollout *r, const struct deploy_release *release)
{
    if (r->copies.unobserved == r->copies.count || r->unfinished != 0) {
        return release == r->current; /* its host was lost, or its successor never was healthy */
    }
    return release->number < r->of.number &&
           memcmp(release->made_of, r->of.made_of, sizeof release->made_of) != 0;
}

/* The release that `word` names, or the default. Ends the process without one. */
static const struct deploy_release *choose(const struct deploy_rollout *r, const char *word)
{
    const struct deploy_releases *of = &r->releases;
    char kept[DEPLOY_RELEASES_MAX * 4] = "";
    const struct deploy_release *found = NULL;
    size_t size = 0;

    for (size_t i = 0; i < of->count && found == NULL; i++) {
        const uint32_t number = of->list[i].number;
        const bool meant =
            word != NULL ? strtoul(word, NULL, 10) == number : is_default_target(r, &of->list[i]);
        found = meant ? &of->list[i] : NULL;
        if (size < sizeof kept) {
            size += (size_t)snprintf(kept + size, sizeof kept - size, "%s%u", i > 0 ? ", " : "",
                                     number);
        }
    }
    if (found == NULL) {
        command_usage("there is no %s%.20s to roll back to; available releases: %s",
                      word != NULL ? "release " : "earlier release of another deploy",
                      word != NULL ? word : "", kept);
    }
    return found;
}

static void keep_attached(struct deploy_rollout *r)
{
    json_t *kept = json_array();
    json_t *notes = json_array();
    const json_t *line = NULL;
    size_t i = 0;

    attached_keep_in_rollback(&r->input->program, &r->previous.workload, kept, notes);
    json_array_foreach(notes, i, line)
    {
        command_say(r->command, "%s", json_string_value(line));
    }
    json_decref(notes);
    json_array_foreach(kept, i, line)
    {
        const char *text = json_string_value(line);
        command_say(r->command, "keeping %s, which release %u did not have",
                    text + strspn(text, "-"), r->of.number);
        deploy_release_mix(&r->of, text);
    }
    json_decref(kept);
    if (r->previous.workload.n_volumes > 0) { /* they cannot move */
        (void)snprintf(r->input->region, sizeof r->input->region, "%s", r->current->region);
    }
}

COMMAND_MAIN(command_rollback)
{
    static struct deploy_rollout r;
    static struct launch_input input;
    const struct command_spec spec = {
        .name = "flyrpc rollback",
        .args_doc = "APP [RELEASE]",
        .doc = "Rolls an app back to an earlier release (default: that of the previous deploy).\v"
               "The rollback creates a new release with the old files and settings. Secrets, "
               "size and replica count keep their current values. Volumes and links that were "
               "added later stay, but each path gets back the volume that it had.",
        .words_min = 1,
        .words_max = 2,
    };
    struct command command;

    program_init(&input.program);
    command_begin(&command, &spec, argc, argv);
    r = (struct deploy_rollout){
        .command = &command, .input = &input, .since_ms = fly_clock_boot_ms()};
    input.name = command_plain(command.words[0]);
    int code = deploy_rollout_latest(&r);
    if (code == EXIT_DONE) {
        const struct deploy_release *to =
            choose(&r, command.word_count > 1 ? command.words[1] : NULL);
        const uint32_t latest = r.of.number;
        variables_clear(&input.program.variables);
        code =
            deploy_release_read(&input.program, &command, input.name, to->number, DEPLOY_READ_REST);
        code = code == EXIT_DONE ? deploy_release_read(&input.program, &command, input.name, latest,
                                                       DEPLOY_READ_SECRETS)
                                 : code;
        deploy_rollout_like(&r, to);
        keep_attached(&r);
    }
    code = code == EXIT_DONE ? deploy_rollout_run(&r) : code;
    return command_end(&command, code);
}

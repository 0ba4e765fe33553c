#include "client/deploy/request/command_line.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/apps/app_directory.h"
#include "client/cli/setting_option.h"
#include "client/deploy/kept/persistent.h"
#include "client/source/detect/app.h"
#include "proto/base/check.h"

enum { KEY_IMAGE = 0x200, PASSED_NAME_SIZE = 48 };

static const char doc[] =
    "Deploys a directory (default: .), Compose project, git repository or image.\v"
    "A command after -- overrides the detected one. A failure or Ctrl-C rolls the deploy back; if "
    "flyrpc is killed, the cluster finishes it. Later deploys keep the app's settings, except "
    "--env, --build-arg and a program's --env-file.";

size_t deploy_options_list(enum setting_entry entry,
                           struct argp_option out[static APP_SETTINGS_MAX])
{
    char reason[SETTING_REASON_SIZE];
    size_t count = 0;

    for (size_t i = 0; i < app_setting_count; i++) {
        const struct app_setting *setting = &app_settings[i];
        const bool refused = app_setting_refusal(setting, entry, false, reason) != NULL;
        if (setting->type == SETTING_WORDS || setting->type == SETTING_STATE ||
            (refused && setting->scope == SETTING_OF_DEPLOY)) {
            continue;
        }
        out[count] = setting_option(setting);
        out[count++].flags = refused ? OPTION_HIDDEN : 0;
    }
    return count;
}

static void name_passed_variable(size_t index, char out[static PASSED_NAME_SIZE])
{
    (void)snprintf(out, PASSED_NAME_SIZE, "FLYRPC_PASSED_BUILD_ARG_%zu", index);
}

static bool is_build_arg(const struct app_setting *setting)
{
    return strcmp(setting->name, "build-arg") == 0;
}

void deploy_options_pass_on(const struct deploy_request *request)
{
    char name[PASSED_NAME_SIZE];
    size_t count = 0;

    for (size_t i = 0; i < request->value_count; i++) {
        if (is_build_arg(request->values[i].setting)) {
            name_passed_variable(count++, name);
            FLY_CHECK(setenv(name, request->values[i].text, 1) == 0);
        }
    }
}

/* Returns a copy that lasts, and blanks the value in this process's arguments, which every user of
 * the machine can list. */
static const char *hide_value(const char *argument)
{
    static size_t count;
    char *equals = strchr(argument, '=');
    char name[PASSED_NAME_SIZE];

    name_passed_variable(count++, name);
    const char *passed = getenv(name);
    const char *copy =
        json_string_value(persistent_hold(json_string_nocheck(passed != NULL ? passed : argument)));
    (void)unsetenv(name);
    if (equals != NULL) {
        memset(equals + 1, '*', strlen(equals + 1));
    }
    return copy;
}

/* As an argument, a name would rather mean a directory that has that name. */
static void take_image(struct deploy_request *request, const char *name)
{
    struct stat info;

    if (request->is_image || name[0] == '\0') {
        command_usage("--image takes one image");
    }
    request->is_image = true;
    request->source = name;
    if (stat(name, &info) != 0 || !S_ISDIR(info.st_mode) || app_has(name, "oci-layout")) {
        return;
    }
    if (name[0] == '.' || name[0] == '/' || strpbrk(name, ":@") != NULL) {
        command_usage("--image: %.200s is a directory: deploy it without --image", name);
    }
    request->source = json_string_value(persistent_hold(json_sprintf("%s:latest", name)));
}

/* flyctl would apply the file. Without it, the app would lack its volumes and might be public. */
static void refuse_image_beside(const char *file)
{
    if (app_has(".", file)) {
        command_usage("--image would ignore the settings in %s: set image under [build] there, or "
                      "deploy without the file: flyrpc deploy IMAGE --name APP",
                      file);
    }
}

/* flyctl would deploy the image as the directory's app. Here the image would name another app. */
static void require_name_for_image(const struct deploy_request *request)
{
    char named[FLY_NAME_SIZE];

    app_directory_name(".", named);
    if (named[0] != '\0' && !request_has(request, "name")) {
        command_usage("--image reads no settings from this directory, which names the app %s: "
                      "choose the app with --name",
                      named);
    }
}

static void take(int key, const char *value, void *user)
{
    struct deploy_request *request = user;

    if (key == KEY_IMAGE) {
        take_image(request, value);
    } else {
        const struct app_setting *setting = setting_option_find(key);
        request_add(request, setting, is_build_arg(setting) ? hide_value(value) : value);
    }
}

void deploy_options_parse(struct command *command, struct deploy_request *request, int argc,
                          char **argv)
{
    static const struct argp_option hidden[] = {
        {"image", KEY_IMAGE, "IMAGE", OPTION_HIDDEN, NULL, 0},
    };
    static struct argp_option options[APP_SETTINGS_MAX + FLY_ARRAY_COUNT(hidden) + 1];
    const char *groups[SETTING_GROUP_COUNT + 1] = {0};
    const struct command_spec spec = {
        .name = "flyrpc deploy",
        .args_doc = "[DIR|GIT-URL|IMAGE] [-- PROGRAM [ARGUMENT...]]",
        .doc = doc,
        .usual = " plan file name memory count port secret env volume publish ",
        .groups = groups,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = request,
        .program = true,
    };

    const size_t count = deploy_options_list(SETTING_IN_DEPLOY, options);
    for (size_t i = 0; i < count; i++) {
        options[i].group = 1 + (int)app_setting_named(options[i].name)->group;
    }
    memcpy(options + count, hidden, sizeof hidden);
    for (size_t i = 0; i < SETTING_GROUP_COUNT; i++) {
        groups[i] = app_setting_groups[i].title;
    }
    command_begin(command, &spec, argc, argv);
    if (!request->is_image) {
        request->source = command->word_count > 0 ? command->words[0] : NULL;
    } else if (command->word_count > 0) {
        command_usage("--image cannot be combined with the source '%.80s'", command->words[0]);
    } else {
        refuse_image_beside("flylight.toml");
        refuse_image_beside("fly.toml");
        require_name_for_image(request);
    }
    request->command = command->program;
    request->command_count = command->program_count;
}

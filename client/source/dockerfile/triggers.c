#include "client/source/dockerfile/triggers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/dockerfile/arguments.h"
#include "client/source/dockerfile/bases.h"
#include "client/source/dockerfile/instruction.h"
#include "client/source/image/image.h"
#include "client/source/image/skopeo.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

/* `trigger` is the instruction after the word ONBUILD. */
static void add_trigger(json_t *names, const char *trigger)
{
    (void)json_object_update_new(names, dockerfile_list_arguments(trigger));
}

/* A stage may be the base of a later one. */
static void add_own_triggers(json_t *names, const char *text)
{
    char *instruction = malloc(strlen(text) + 1);
    unsigned line = 0;
    unsigned first = 0;

    FLY_CHECK(instruction != NULL);
    while (*text != '\0') {
        const char *heredocs = instruction_read(text, instruction, &line, &first);
        text = instruction_skip_heredocs(instruction, heredocs);
        if (instruction_starts_with(instruction, "ONBUILD")) {
            add_trigger(names, instruction_next_word(instruction));
        }
    }
    free(instruction);
}

/* False: the registry did not send the image's configuration. */
static bool add_image_triggers(json_t *names, const char *image, bool cloned)
{
    const char *digest = strchr(image, '@');
    struct fly_error ignored = {0};
    struct skopeo skopeo;
    char *source = NULL;
    size_t size = 0;

    /* skopeo refuses a tag beside a digest */
    FLY_CHECK(asprintf(&source, "docker://%.*s%s",
                       digest != NULL ? reference_repository_length(image) : (int)strlen(image),
                       image, digest != NULL ? digest : "") > 0);
    skopeo_init(&skopeo, image);
    skopeo.local = skopeo.local && !cloned;
    char *text = skopeo_inspect(&skopeo, source, true, &size, &ignored);
    json_t *config = text != NULL ? json_loadb(text, size, 0, NULL) : NULL;
    const json_t *triggers = json_object_get(json_object_get(config, "config"), "OnBuild");
    const bool is_known = config != NULL;

    for (size_t i = 0; i < json_array_size(triggers); i++) {
        const char *trigger = json_string_value(json_array_get(triggers, i));
        add_trigger(names, trigger != NULL ? trigger : "");
    }
    json_decref(config);
    free(text);
    free(source);
    return is_known;
}

/* False: the triggers of a base image are unknown. */
static bool add_base_triggers(json_t *names, const struct dockerfile_build *build, const char *text,
                              const struct build_args *args)
{
    json_t *values = build_args_values(args);
    json_t *bases = dockerfile_list_bases(text, values, build->target,
                                          build->arch != NULL ? build->arch : image_own_arch());
    const char *written = NULL;
    const json_t *image = NULL;
    bool all_known = true;

    json_object_foreach(bases, written, image)
    {
        all_known = add_image_triggers(names, json_string_value(image), build->cloned) && all_known;
    }
    json_decref(bases);
    json_decref(values);
    return all_known;
}

json_t *triggers_find_inlined(const struct dockerfile_build *build, const char *text,
                              const struct build_args *args)
{
    json_t *aliased = build_args_list_aliased(args);
    json_t *inlined = json_object();
    json_t *triggered = json_object();
    json_t *declared = dockerfile_list_arguments(text);
    const char *name = NULL;
    const json_t *unused = NULL;

    add_own_triggers(triggered, text);
    const bool all_known =
        json_object_size(aliased) == 0 || add_base_triggers(triggered, build, text, args);
    json_object_foreach(aliased, name, unused)
    {
        /* only a trigger can use an argument that the Dockerfile does not declare */
        const bool may_be_triggered =
            !all_known && json_object_get(declared, name) == NULL && !build_args_is_proxy(name);
        if (may_be_triggered || json_object_get(triggered, name) != NULL) {
            (void)json_object_set_new(inlined, name, json_true());
            fly_program_say("warning: an ONBUILD instruction %s the build argument %.100s, so the "
                            "builder's list of processes shows its value",
                            all_known ? "declares" : "may declare", name);
        }
    }
    json_decref(declared);
    json_decref(triggered);
    json_decref(aliased);
    return inlined;
}

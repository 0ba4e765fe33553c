#include "client/lib/release/effective.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/lib/app_output/app_network.h"
#include "client/lib/app_settings.h"
#include "client/lib/output/shape.h"
#include "proto/base/check.h"
#include "proto/base/reservation.h"
#include "proto/base/time.h"
#include "proto/model/ports/published.h"
#include "proto/model/workload.h"

#define BY_OPTION "option"
#define BY_FILE "file"
#define BY_DEFAULT "default"

/* One setting of one process. */
struct values {
    const struct app_setting *setting;
    const struct effective_input *in;
    const Fly__V1__Workload *w;
    const Fly__V1__HealthSettings *check;
    const json_t *stated; /* NULL: an older client made the release */
    bool is_main;
    bool is_service;
};

/* --- texts --- */

static json_t *duration_text(uint32_t ms)
{
    if (ms <= 1) { /* a workload has 1 for "no time", because 0 selects the default */
        return json_string("0s");
    }
    return ms % 3600000 == 0 ? json_sprintf("%uh", ms / 3600000)
           : ms % 60000 == 0 ? json_sprintf("%um", ms / 60000)
           : ms % 1000 == 0  ? json_sprintf("%us", ms / 1000)
                             : json_sprintf("%ums", ms);
}

/* Takes over `list`, which is NULL before the first item. */
static json_t *with_item(json_t *list, const char *item)
{
    json_t *longer =
        list != NULL ? json_sprintf("%s, %s", json_string_value(list), item) : json_string(item);

    json_decref(list);
    return longer;
}

/* NULL: the array is empty, or a secret hides it. */
static json_t *joined(const json_t *array)
{
    json_t *list = NULL;

    for (size_t i = 0; json_is_string(json_array_get(array, i)); i++) {
        list = with_item(list, json_string_value(json_array_get(array, i)));
    }
    return list;
}

static json_t *flag_text(bool is_on)
{
    return json_string(is_on ? "on" : "off");
}

/* --- sources --- */

/* NULL: no option gives this process the setting. */
static const json_t *option_of(const struct values *v)
{
    const struct app_setting *setting = v->setting;
    const bool reaches =
        v->is_main || v->is_service ||
        (setting->scope == SETTING_OF_MAIN_CODE
             ? strcmp(v->in->process->image, v->in->release->processes[0]->image) == 0
             : setting->scope != SETTING_OF_MAIN_PROCESS);

    return reaches && setting->kept == SETTING_KEPT_AS_OPTION
               ? json_object_get(v->in->options, setting->name)
               : NULL;
}

static const char *file_text(const struct values *v)
{
    return json_string_value(json_object_get(json_object_get(v->stated, "app"), v->setting->name));
}

/* Takes over `value`. `source` applies unless the record has an option. */
static json_t *row(const struct values *v, json_t *value, const char *source)
{
    return json_pack("{s:s,s:o?,s:s?}", "name", v->setting->name, "value", value, "source",
                     option_of(v) != NULL ? BY_OPTION : source);
}

/* The record lists every option of such a setting, so only a file can explain another value. */
static json_t *found_row(const struct values *v, json_t *value, bool is_set)
{
    const bool is_stated = is_set || (v->is_main && file_text(v) != NULL);

    return row(v, value, !is_stated ? BY_DEFAULT : v->in->record != NULL ? BY_FILE : NULL);
}

/* For a value that the app keeps, whether an option or a file gave it. */
static const char *kept_source(const struct values *v, bool matches_file, bool is_default)
{
    return matches_file ? BY_FILE : is_default ? BY_DEFAULT : v->stated != NULL ? BY_OPTION : NULL;
}

/* `list` is from with_item. */
static json_t *list_row(const struct values *v, json_t *list, const char *source)
{
    return list != NULL ? row(v, list, source) : row(v, json_string("none"), BY_DEFAULT);
}

static json_t *text_row(const struct values *v, const char *text, const char *usual)
{
    return found_row(v, text != NULL ? json_string(text[0] != '\0' ? text : usual) : NULL,
                     text == NULL || text[0] != '\0');
}

static json_t *texts_row(const struct values *v, char *const *items, size_t count)
{
    json_t *text = NULL;

    for (size_t i = 0; i < count; i++) {
        text = with_item(text, items[i]);
    }
    return found_row(v, count > 0 ? text : json_string("none"), count > 0);
}

/* A deploy writes Docker's default into a service's workload. */
static json_t *time_row(const struct values *v, uint32_t ms, uint32_t usual_ms)
{
    const char *of_service = v->is_service ? v->setting->service_default : NULL;
    int64_t service_ms = 0;

    if (of_service != NULL && fly_duration_parse(of_service, &service_ms) &&
        v->in->workload->check == NULL) {
        usual_ms = (uint32_t)service_ms;
    }
    return found_row(v, duration_text(ms != 0 ? ms : usual_ms), ms != 0 && ms != service_ms);
}

/* For a flag of the app's record, which a file may wish for. */
static json_t *wish_row(const struct values *v, bool is_on)
{
    const json_t *wishes = json_object_get(v->stated, "wishes");

    return row(v, flag_text(is_on),
               is_on && wishes == NULL
                   ? NULL
                   : kept_source(v,
                                 json_object_get(wishes, v->setting->name) == json_boolean(is_on),
                                 !is_on));
}

/* --- the rows without a function of their own --- */

/* For a setting that no workload holds. */
static json_t *recorded_row(const struct values *v, const char *usual)
{
    const struct app_setting *setting = v->setting;
    const json_t *option = option_of(v);
    char key[SETTING_KEY_SIZE];
    char member[sizeof "file_" + SETTING_KEY_SIZE];

    if (v->is_service && setting->not_for_compose != NULL) {
        return NULL;
    }
    (void)snprintf(member, sizeof member, "file_%s", app_setting_key(setting, key));
    const char *text = option != NULL ? json_string_value(option)
                       : setting->records_file_value
                           ? json_string_value(json_object_get(v->in->record, member))
                           : file_text(v);
    if (text != NULL) {
        return row(v, json_string(setting->type == SETTING_FLAG ? "on" : text), BY_FILE);
    }
    if (option != NULL) {
        return row(v, joined(option), BY_OPTION);
    }
    const bool is_known = v->stated != NULL || setting->records_file_value ||
                          (setting->not_in_files != NULL && setting->toml_key == NULL);
    return is_known ? row(v, json_string(usual), BY_DEFAULT) : row(v, json_string("unknown"), NULL);
}

/* For a setting that chooses the files of a Compose project. */
static json_t *selection_row(const struct values *v)
{
    const json_t *selection = json_object_get(json_object_get(v->in->record, "options"), "compose");
    const json_t *of_file =
        json_object_get(json_object_get(selection, "from_file"), v->setting->name);

    return list_row(v, joined(json_object_get(selection, v->setting->name)),
                    of_file != NULL ? BY_FILE : BY_OPTION);
}

static json_t *field_row(const struct values *v, const char *usual)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(
        &fly__v1__workload__descriptor, v->setting->field);
    const void *member = (const char *)v->w + field->offset;

    if (field->type == PROTOBUF_C_TYPE_BOOL) {
        const bool is_on = *(const protobuf_c_boolean *)member;
        return found_row(v, flag_text(is_on), is_on);
    }
    FLY_CHECK(field->type == PROTOBUF_C_TYPE_STRING);
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        const void *count = (const char *)v->w + field->quantifier_offset;
        return texts_row(v, *(char *const *const *)member, *(const size_t *)count);
    }
    return text_row(v, *(char *const *)member, usual);
}

static json_t *show_plain(const struct values *v)
{
    const struct app_setting *setting = v->setting;
    const char *usual = setting->shown_default != NULL     ? setting->shown_default
                        : setting->program_default != NULL ? setting->program_default
                        : setting->type == SETTING_FLAG    ? "off"
                                                           : "none";

    if (setting->kept == SETTING_KEPT_BY_PROJECT) {
        return v->is_service ? selection_row(v) : NULL;
    }
    return setting->field != NULL ? field_row(v, usual) : recorded_row(v, usual);
}

/* --- the place and the size --- */

static json_t *show_failover(const struct values *v)
{
    const Fly__V1__AppRelease *r = v->in->release;
    const bool is_default = r->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_DEFAULT;
    const char *word = is_default ? "default" : "off";
    const char *file = file_text(v);
    int64_t ms = 0;

    if (r->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE) {
        const bool matches =
            file != NULL && fly_duration_parse_stored(file, &ms) && ms / 1000 == r->failover_s;
        return row(v, duration_text(r->failover_s * 1000), kept_source(v, matches, false));
    }
    return row(v, json_string(word),
               kept_source(v, file != NULL && strcmp(file, word) == 0, is_default));
}

static json_t *show_protect(const struct values *v)
{
    return wish_row(v, v->in->protection != NULL);
}

static json_t *show_protect_sync(const struct values *v)
{
    return wish_row(v, v->in->protection != NULL && v->in->protection->sync);
}

static json_t *show_region(const struct values *v)
{
    const char *region = v->in->release->region[0] != '\0' ? v->in->release->region : "any";
    const char *file = file_text(v);

    /* A file's region is a preference, to which the deploy appends "any". */
    return row(v, shape_text(region),
               kept_source(v, file != NULL && strncasecmp(region, file, strlen(file)) == 0,
                           strcasecmp(region, "any") == 0));
}

static json_t *show_arch(const struct values *v)
{
    const char *arch = v->in->process->arch;

    return found_row(v, shape_text(arch[0] != '\0' ? arch : "any"), file_text(v) != NULL);
}

static bool size_is(const struct values *v, const char *key, uint64_t number)
{
    const json_t *size = json_object_get(json_object_get(v->stated, "sizes"), v->in->process->name);
    const json_t *stated = json_object_get(size, key);

    return stated != NULL && (uint64_t)json_integer_value(stated) == number;
}

/* The record lacks the [[vm]] tables of a program's other processes, and what those inherit. */
static const char *size_source(const struct values *v, bool matches_file, bool is_default)
{
    return v->is_main || v->is_service || matches_file || is_default
               ? kept_source(v, matches_file, is_default)
               : NULL;
}

static json_t *show_count(const struct values *v)
{
    const uint32_t count = v->in->process->count;

    return row(v, json_sprintf("%u", count),
               size_source(v, size_is(v, "count", count), count == 1));
}

static json_t *show_cores(const struct values *v)
{
    const struct reservation reserved = RESERVED_PB(v->in->process);
    char cores[CORES_TEXT_SIZE];

    return row(
        v,
        json_string(reserved.millicores != 0 ? millicores_format(reserved.millicores, cores)
                                             : "shared"),
        size_source(v, size_is(v, "millicores", reserved.millicores), reserved.millicores == 0));
}

static json_t *show_memory(const struct values *v)
{
    const Fly__V1__AppProcess *p = v->in->process;
    const struct reservation reserved = RESERVED_PB(p);
    const bool is_shared = reserved.memory_bytes < p->memory_bytes;
    const bool has_usual_limit = size_is(v, "default_bytes", p->memory_bytes);
    const bool states_memory = size_is(v, "memory_bytes", p->memory_bytes);
    char size[FLY_TIME_TEXT_SIZE];

    fly_size_format(p->memory_bytes, size);
    return row(v, json_sprintf("%s%s", is_shared ? "shared, up to " : "", size),
               size_source(v, states_memory && (v->is_service || !is_shared),
                           is_shared && has_usual_limit));
}

/* --- the program --- */

static json_t *show_command(const struct values *v)
{
    return text_row(v, v->in->command, "none");
}

static json_t *show_entrypoint(const struct values *v)
{
    return recorded_row(v, v->w->image != NULL ? "the image's" : "none");
}

static json_t *show_runtime(const struct values *v)
{
    return recorded_row(v, v->w->image != NULL ? "image" : "host");
}

static json_t *show_pid1(const struct values *v)
{
    const bool is_pid1 = v->w->container != NULL && v->w->container->pid1;

    return found_row(v, flag_text(is_pid1), is_pid1 != v->is_service);
}

static json_t *show_worker(const struct values *v)
{
    const bool is_worker = v->w->port == 0 && !workload_is_site(v->w);

    return found_row(v, flag_text(is_worker), is_worker);
}

/* A project's files can make secrets too. */
static json_t *show_secret(const struct values *v)
{
    return list_row(v, joined(v->in->secret_names), v->is_service ? NULL : BY_OPTION);
}

static json_t *show_stop_timeout(const struct values *v)
{
    return time_row(v, v->w->stop_timeout_ms, EFFECTIVE_STOP_TIMEOUT_MS);
}

static json_t *show_stop_signal(const struct values *v)
{
    const uint32_t number = v->w->stop_signal;
    const char *name = sigabbrev_np(number != 0 ? (int)number : SIGTERM);

    return found_row(v, name != NULL ? json_sprintf("SIG%s", name) : json_sprintf("%u", number),
                     number != 0);
}

static json_t *show_sleep(const struct values *v)
{
    const uint32_t ms = v->w->sleep_ms;

    return found_row(v, ms != 0 ? duration_text(ms) : json_string("off"), ms != 0);
}

static json_t *show_compose(const struct values *v)
{
    return found_row(v, flag_text(v->is_service), v->is_service);
}

static json_t *show_copy(const struct values *v)
{
    const bool is_copy = json_object_get(v->in->record, "copy_of") != NULL;

    return row(v, flag_text(is_copy), is_copy ? BY_OPTION : BY_DEFAULT);
}

/* --- the health check --- */

static json_t *show_health(const struct values *v)
{
    const char *how = workload_health(v->w);

    return found_row(v, json_string(how), v->is_service ? strcmp(how, "none") != 0 : how[0] == '/');
}

static json_t *show_health_cmd(const struct values *v)
{
    return text_row(v, v->in->check_command, "none");
}

static json_t *show_health_header(const struct values *v)
{
    return texts_row(v, v->check->headers, v->check->n_headers);
}

static json_t *show_health_interval(const struct values *v)
{
    return time_row(v, v->check->interval_ms, EFFECTIVE_CHECK_INTERVAL_MS);
}

static json_t *show_health_timeout(const struct values *v)
{
    return time_row(v, v->check->timeout_ms,
                    v->check->n_command > 0 ? EFFECTIVE_COMMAND_TIMEOUT_MS
                                            : EFFECTIVE_CHECK_TIMEOUT_MS);
}

static json_t *show_health_start_period(const struct values *v)
{
    return time_row(v, v->check->start_period_ms, 0);
}

static json_t *show_health_retries(const struct values *v)
{
    const uint32_t retries = v->check->retries;

    return found_row(v, json_sprintf("%u", retries != 0 ? retries : EFFECTIVE_CHECK_RETRIES),
                     retries != 0);
}

static json_t *show_health_restart_after(const struct values *v)
{
    if (v->check->no_restart ||
        (v->is_service && v->w->check == NULL && strcmp(workload_health(v->w), "none") == 0)) {
        return found_row(v, json_string("off"), !v->is_service);
    }
    return time_row(v, v->check->restart_after_ms,
                    v->w->n_volumes > 0 ? EFFECTIVE_RESTART_STATEFUL_MS : EFFECTIVE_RESTART_MS);
}

/* --- the network and storage --- */

/* Whether `apps set` has added "ports" or "volumes" (client/deploy/rollout/additions.h). */
static bool has_additions(const struct values *v, const char *kind)
{
    const json_t *added =
        json_object_get(json_object_get(v->in->record, "added"), v->in->process->name);

    return json_array_size(json_object_get(added, kind)) > 0;
}

static json_t *show_port(const struct values *v)
{
    const uint32_t port = v->w->port;

    return found_row(v, port != 0 ? json_sprintf("%u", port) : json_string("none"),
                     port != 0 && (v->is_service || port != EFFECTIVE_PORT));
}

static json_t *show_publish(const struct values *v)
{
    char port[PUBLISHED_TEXT_SIZE];
    char text[sizeof "127.0.0.1:" + sizeof port];
    json_t *list = NULL;

    for (size_t i = 0; i < v->w->n_publish; i++) {
        published_format(v->w->publish[i], port);
        (void)snprintf(text, sizeof text, "%s%s", v->w->publish[i]->loopback ? "127.0.0.1:" : "",
                       port);
        list = with_item(list, text);
    }
    return list_row(v, list, has_additions(v, "ports") ? BY_OPTION : BY_FILE);
}

static json_t *show_public(const struct values *v)
{
    return wish_row(v, v->in->is_public);
}

static json_t *show_link(const struct values *v)
{
    json_t *list = NULL;

    for (size_t i = 0; i < v->w->n_links; i++) {
        if (i == 0 || strcmp(v->w->links[i]->name, v->w->links[i - 1]->name) != 0) {
            list = with_item(list, v->w->links[i]->name);
        }
    }
    return list_row(v, list, BY_OPTION);
}

static json_t *show_network(const struct values *v)
{
    const Fly__V1__AppProcess *p = v->in->process;
    const char *network = app_network_of_process(p);
    const char *file = file_text(v);
    const bool is_stated = p->host_network || (file != NULL && strcmp(file, network) == 0);

    /* An app is also relayed if an older cluster created it, or if its hosts cannot route. */
    return row(v, json_string(network), is_stated ? BY_FILE : p->subnet != 0 ? BY_DEFAULT : NULL);
}

static json_t *show_disk(const struct values *v)
{
    char size[FLY_TIME_TEXT_SIZE];

    fly_size_format(workload_disk(v->w), size);
    return found_row(v, json_string(size), v->w->disk_bytes != 0);
}

static json_t *show_volume(const struct values *v)
{
    const json_t *mounts = json_object_get(v->stated, "mounts");
    bool are_stated = true;
    json_t *list = NULL;

    for (size_t i = 0; i < v->w->n_volumes; i++) {
        const Fly__V1__Volume *volume = v->w->volumes[i];
        bool is_stated = json_object_get(mounts, volume->path) != NULL;
        for (size_t k = 0; k < v->in->process->n_image_paths; k++) {
            is_stated = is_stated || strcmp(v->in->process->image_paths[k], volume->path) == 0;
        }
        are_stated = are_stated && is_stated;
        json_t *text =
            json_sprintf("%s:%s%s", volume->name, volume->path, volume->read_only ? ":ro" : "");
        list = with_item(list, text != NULL ? json_string_value(text) : volume->name);
        json_decref(text);
    }
    if (v->is_service || !v->is_main) {
        return list_row(v, list, has_additions(v, "volumes") ? BY_OPTION : BY_FILE);
    }
    return list_row(v, list, are_stated ? BY_FILE : mounts != NULL ? BY_OPTION : NULL);
}

/* Each returns its row, or NULL if this kind of app does not have the setting. */
#define PROGRAM_SETTING(take, show, ...) show,
#define DEPLOY_SETTING(take, show, ...) show,
static json_t *(*const shows[])(const struct values *v) = {
#include "client/lib/app_setting_rows.h"
};

json_t *effective_settings(const struct effective_input *in)
{
    static const Fly__V1__HealthSettings no_check = FLY__V1__HEALTH_SETTINGS__INIT;
    struct values v = {.in = in,
                       .w = in->workload,
                       .check = in->workload->check != NULL ? in->workload->check : &no_check,
                       .stated = json_object_get(in->record, EFFECTIVE_STATED),
                       .is_main = in->process == in->release->processes[0],
                       .is_service = in->workload->service != NULL};
    json_t *list = json_array();

    for (size_t i = 0; i < FLY_ARRAY_COUNT(shows); i++) {
        v.setting = &app_settings[i];
        if (v.setting->kept != SETTING_NOT_KEPT) {
            (void)json_array_append_new(list, shows[i] != NULL ? shows[i](&v) : show_plain(&v));
        }
    }
    return list;
}

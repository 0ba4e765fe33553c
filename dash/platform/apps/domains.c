/* domains - the routes for the domains of apps. Each forwards one call to an edge. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_output/shape_domain.h"
#include "dash/api/input.h"
#include "dash/api/task.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/domains.rpc.h"
#include "proto/base/check.h"
#include "proto/model/ports/proxy_options.h"
#include "proto/wire/validate.h"

enum { NAME_SIZE = 256, APP_SIZE = 64 };

/* The edge validates names, but the wire carries only UTF-8. */
static bool is_text(struct http_call *call, const char *text)
{
    if (!validate_utf8((const uint8_t *)text, strlen(text))) {
        api_refuse_input(call, "", "the domain is not valid UTF-8");
        return false;
    }
    return true;
}

/* The parameter `app` chooses among several apps that claim the name. `path` has NAME_SIZE bytes,
 * or is NULL if the route lacks that parameter. False: answered. */
static bool take_target(struct http_call *call, const char *name, char app[static APP_SIZE],
                        char *path)
{
    const struct api_param params[] = {{"app", app, APP_SIZE}, {"path", path, NAME_SIZE}};

    return api_params(call, params, path != NULL ? 2 : 1) && is_text(call, name) &&
           (path == NULL || is_text(call, path)) && (app[0] == '\0' || input_app_name(call, app));
}

void api_list_domains(struct api *api, struct http_call *call, const char *app)
{
    Fly__V1__ListDomainsRequest request = FLY__V1__LIST_DOMAINS_REQUEST__INIT;
    char after[NAME_SIZE] = "";
    const struct api_param params[] = {{"after", after, sizeof after}};

    if (api_params(call, params, FLY_ARRAY_COUNT(params)) && is_text(call, after) &&
        (app[0] == '\0' || input_app_name(call, app))) {
        request.app = (char *)(uintptr_t)app;
        request.after = after;
        api_forward(api, call, &rpc_domains_list, &request.base, shape_domain_page);
    }
}

void api_get_domain(struct api *api, struct http_call *call, const char *name)
{
    Fly__V1__ListDomainsRequest request = FLY__V1__LIST_DOMAINS_REQUEST__INIT;
    char app[APP_SIZE] = "";

    if (take_target(call, name, app, NULL)) {
        request.app = app;
        request.name = (char *)(uintptr_t)name;
        api_forward(api, call, &rpc_domains_list, &request.base, shape_domain_details);
    }
}

static void send_change(struct api *api, struct http_call *call,
                        Fly__V1__ChangeDomainRequest *request)
{
    randombytes_buf(&request->id, sizeof request->id);
    request->id |= 1;
    api_forward(api, call, &rpc_domains_change, &request->base, shape_domain_change);
}

static void change_named(struct api *api, struct http_call *call, const char *name,
                         Fly__V1__DomainChange change)
{
    Fly__V1__ChangeDomainRequest request = FLY__V1__CHANGE_DOMAIN_REQUEST__INIT;
    char app[APP_SIZE] = "";
    char path[NAME_SIZE] = "";
    const bool removes = change == FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE;
    json_t *body =
        take_target(call, name, app, removes ? path : NULL) ? input_body(call, NULL, 0) : NULL;

    if (body != NULL) {
        request.change =
            path[0] != '\0' ? FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE_ROUTE : change;
        request.path = path;
        request.app = app;
        request.name = (char *)(uintptr_t)name;
        send_change(api, call, &request);
    }
    json_decref(body);
}

void api_renew_domain(struct api *api, struct http_call *call, const char *name)
{
    change_named(api, call, name, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_RENEW);
}

void api_remove_domain(struct api *api, struct http_call *call, const char *name)
{
    change_named(api, call, name, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE);
}

/* Without `method`, the other fields imply it. False: answered. */
static bool take_method(struct http_call *call, const json_t *body, Fly__V1__DomainMethod *out)
{
    if (input_has(body, "certificate")) {
        *out = FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_CUSTOM;
    } else if (input_has(body, "dns_provider")) {
        *out = FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS;
    }
    if (input_has(body, "method") && !shape_domain_method_find(input_text(body, "method"), out)) {
        api_refuse_input(call, "", "method must be http, dns, custom, none or passthrough");
        return false;
    }
    return true;
}

static void take_route(const json_t *body, char *exempt_paths[static INPUT_ITEMS_MAX],
                       Fly__V1__ChangeDomainRequest *q)
{
    q->path = input_text(body, "path");
    q->service = input_text(body, "service");
    q->port = (uint32_t)input_number(body, "port");
    q->redirect = input_text(body, "redirect");
    q->user = input_text(body, "user");
    q->password = input_text(body, "password");
    q->no_password = json_is_true(json_object_get(body, "no_password"));
    q->strip_prefix = json_is_true(json_object_get(body, "strip_prefix"));
    q->keep_prefix = json_is_false(json_object_get(body, "strip_prefix"));
    q->exempt_paths = exempt_paths;
    q->n_exempt_paths = input_texts(body, "exempt_paths", exempt_paths);
    q->no_exempt_paths = input_has(body, "exempt_paths") && q->n_exempt_paths == 0;
    q->change = domain_request_adding(q);
}

/* An empty `app` means the dashboard. */
static void add(struct api *api, struct http_call *call, const char *app, const json_t *body)
{
    Fly__V1__ChangeDomainRequest request = FLY__V1__CHANGE_DOMAIN_REQUEST__INIT;
    json_t *variables = json_object_get(body, "dns_env");
    char *env[INPUT_ITEMS_MAX];
    char *exempt_paths[INPUT_ITEMS_MAX];
    const char *name = NULL;
    const json_t *value = NULL;

    if (!take_method(call, body, &request.method)) {
        return;
    }
    request.dashboard = app[0] == '\0';
    take_route(body, exempt_paths, &request);
    request.app = (char *)(uintptr_t)app;
    request.name = input_text(body, "name");
    request.dns_provider = input_text(body, "dns_provider");
    request.certificate = input_text(body, "certificate");
    request.key = input_text(body, "key");
    request.dns_env = env;
    json_object_foreach(variables, name, value)
    {
        FLY_CHECK(asprintf(&env[request.n_dns_env++], "%s=%s", name, json_string_value(value)) >=
                  0);
    }
    send_change(api, call, &request);
    for (size_t i = 0; i < request.n_dns_env; i++) {
        free(env[i]);
    }
}

static void read_and_add(struct api *api, struct http_call *call, const char *app)
{
    static const struct input_field fields[] = {
        {"name", .type = INPUT_TEXT},
        {"method", .type = INPUT_TEXT},
        {"dns_provider", .type = INPUT_TEXT},
        {"dns_env", .type = INPUT_VARIABLES},
        {"certificate", .type = INPUT_ANY_TEXT},
        {"key", .type = INPUT_ANY_TEXT},
        {"path", .type = INPUT_TEXT},
        {"service", .type = INPUT_TEXT},
        {"port", .type = INPUT_NUMBER, .min = 1, .max = UINT16_MAX},
        {"redirect", .type = INPUT_TEXT},
        {"user", .type = INPUT_TEXT},
        {"password", .type = INPUT_TEXT},
        {"no_password", .type = INPUT_BOOLEAN},
        {"strip_prefix", .type = INPUT_BOOLEAN},
        {"exempt_paths", .type = INPUT_TEXTS}};
    json_t *body =
        api_params(call, NULL, 0) ? input_body(call, fields, FLY_ARRAY_COUNT(fields)) : NULL;

    if (body != NULL && !input_has(body, "name")) {
        api_refuse_input(call, "for example {\"name\":\"shop.example.org\"}",
                         "the body must have the field name");
    } else if (body != NULL && input_has(body, "password") &&
               input_text(body, "password")[0] == '\0') {
        api_refuse_input(call, "to remove a password, send no_password", "the password is empty");
    } else if (body != NULL) {
        add(api, call, app, body);
    }
    json_decref(body);
}

void api_add_domain(struct api *api, struct http_call *call, const char *app)
{
    if (input_app_name(call, app)) {
        read_and_add(api, call, app);
    }
}

void api_add_dashboard_domain(struct api *api, struct http_call *call, const char *unused)
{
    (void)unused;
    read_and_add(api, call, "");
}

/*
 * yaml - builds values and origins from libyaml's events, with anchors, merge keys and tags.
 *
 * An alias shares its anchor's value while a document is parsed. Its size and depth are counted at
 * once, so a document that would expand too far is refused before it is copied.
 */
#include <string.h>
#include <yaml.h>

#include "client/source/compose/parts.h"
#include "proto/base/check.h"

enum { NODE_BYTES = 128 };
enum tag { TAG_NONE, TAG_RESET, TAG_OVERRIDE, TAG_STRING };

struct node {
    json_t *value;
    json_t *origins; /* of the keys below it */
    json_t *anchor;  /* its name, or NULL */
    enum tag tag;
    size_t spent; /* the reader's count when the node began */
    size_t height;
    json_t *key; /* a mapping's key that waits for its value */
    json_t *key_origin;
    json_t *merges; /* a mapping's [values, origins] from merge keys */
    json_t *items;  /* a sequence's origins, which a merge key needs */
};

struct parser {
    struct compose_reader *reader;
    const char *path;
    json_t *here;    /* the origin of the current event */
    json_t *anchors; /* name: [value, origins, bytes, height, items] */
    json_t *documents;
    struct node open[COMPOSE_DEPTH_MAX];
    size_t depth;
};

static void node_fini(struct node *n)
{
    json_t *const all[] = {n->value,      n->origins, n->anchor, n->key,
                           n->key_origin, n->merges,  n->items};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(all); i++) {
        json_decref(all[i]);
    }
}

static bool node_init(struct parser *p, struct node *n, const yaml_char_t *anchor,
                      const yaml_char_t *tag)
{
    static const char core[] = "tag:yaml.org,2002:";
    const char *name = tag != NULL ? (const char *)tag : "";

    *n = (struct node){.origins = json_object(),
                       .anchor = json_string((const char *)anchor),
                       .spent = p->reader->expanded};
    if (strcmp(name, "!reset") == 0) {
        n->tag = TAG_RESET;
    } else if (strcmp(name, "!override") == 0) {
        n->tag = TAG_OVERRIDE;
    } else if (strcmp(name, "tag:yaml.org,2002:str") == 0) {
        n->tag = TAG_STRING;
    } else if (name[0] != '\0' && strncmp(name, core, sizeof core - 1) != 0) {
        return compose_refuse(p->reader, p->here,
                              "unknown tag %.40s: put quotes around a value that begins with !",
                              name);
    }
    return compose_spend(p->reader, p->here, NODE_BYTES);
}

static bool awaits_key(const struct parser *p)
{
    return p->depth > 0 && json_is_object(p->open[p->depth - 1].value) &&
           p->open[p->depth - 1].key == NULL;
}

static bool take_key(struct parser *p, struct node *parent, const struct node *n)
{
    const char *key = json_string_value(n->value);

    if (key == NULL) {
        return compose_refuse(p->reader, p->here,
                              "a key must be text: put quotes around a value that begins with {");
    }
    for (const char *c = key; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ') {
            return compose_refuse(p->reader, p->here, "a key must not contain control characters");
        }
    }
    if (json_object_get(parent->origins, key) != NULL) {
        return compose_refuse(p->reader, p->here, "the key %.64s is already defined at %s", key,
                              compose_text(json_object_get(parent->origins, key), ORIGIN_LINE));
    }
    parent->key = json_incref(n->value);
    parent->key_origin = json_copy(p->here);
    return true;
}

static bool take_merge(struct parser *p, struct node *parent, const struct node *n)
{
    const bool several = json_is_array(n->value);

    for (size_t i = 0; i < (several ? json_array_size(n->value) : 1); i++) {
        json_t *value = several ? json_array_get(n->value, i) : n->value;
        json_t *origins = several ? json_array_get(n->items, i) : n->origins;
        if (!json_is_object(value)) {
            return compose_refuse(p->reader, parent->key_origin,
                                  "<< needs a mapping or a list of mappings");
        }
        (void)json_array_append_new(parent->merges, json_pack("[OO]", value, origins));
    }
    return true;
}

static bool take_value(struct parser *p, struct node *parent, const struct node *n)
{
    const char *key = json_string_value(parent->key);
    bool ok = true;

    if (strcmp(key, "<<") == 0) {
        ok = take_merge(p, parent, n);
    } else {
        (void)json_object_update(parent->key_origin, n->origins);
        if (n->tag == TAG_RESET || n->tag == TAG_OVERRIDE) {
            (void)json_object_set_new(parent->key_origin, ORIGIN_REPLACES, json_true());
        }
        (void)json_object_set(parent->origins, key, parent->key_origin);
        if (n->tag != TAG_RESET) {
            (void)json_object_set(parent->value, key, n->value);
        }
    }
    json_decref(parent->key);
    json_decref(parent->key_origin);
    parent->key = parent->key_origin = NULL;
    return ok;
}

/* Gives a complete node to its parent. */
static bool place(struct parser *p, const struct node *n)
{
    if (n->anchor != NULL) {
        (void)json_object_set_new(p->anchors, json_string_value(n->anchor),
                                  json_pack("[OOIIO?]", n->value, n->origins,
                                            (json_int_t)(p->reader->expanded - n->spent),
                                            (json_int_t)n->height, n->items));
    }
    if (p->depth == 0) {
        json_t *both = json_pack("[OO]", n->value, n->origins);
        (void)json_array_append_new(p->documents, json_deep_copy(both));
        json_decref(both);
        return true;
    }
    struct node *parent = &p->open[p->depth - 1];
    parent->height = n->height >= parent->height ? n->height + 1 : parent->height;
    if (json_is_array(parent->value)) {
        if (n->tag != TAG_RESET) {
            (void)json_array_append(parent->value, n->value);
            (void)json_array_append(parent->items, n->origins);
        }
        return true;
    }
    return parent->key == NULL ? take_key(p, parent, n) : take_value(p, parent, n);
}

static bool fits_depth(struct parser *p, size_t height)
{
    return p->depth + height <= COMPOSE_DEPTH_MAX ||
           compose_refuse(p->reader, p->here, "nesting is limited to %d levels", COMPOSE_DEPTH_MAX);
}

static bool on_scalar(struct parser *p, const yaml_event_t *event)
{
    const char *text = (const char *)event->data.scalar.value;
    struct node n;
    bool ok = node_init(p, &n, event->data.scalar.anchor, event->data.scalar.tag);

    if (ok && strlen(text) != event->data.scalar.length) {
        ok = compose_refuse(p->reader, p->here, "a value must not contain a NUL character");
    }
    if (ok && awaits_key(p)) {
        n.value = json_string_nocheck(text);
    } else if (ok) {
        if (event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && n.tag != TAG_STRING) {
            n.value = compose_plain_scalar(text);
        }
        n.value = n.value != NULL ? n.value : compose_interpolate(p->reader, p->here, text);
    }
    ok = n.value != NULL && compose_spend(p->reader, p->here, json_string_length(n.value)) &&
         place(p, &n);
    node_fini(&n);
    return ok;
}

static bool on_alias(struct parser *p, const char *name)
{
    const json_t *anchor = json_object_get(p->anchors, name);
    const struct node n = {.value = json_array_get(anchor, 0),
                           .origins = json_array_get(anchor, 1),
                           .height = (size_t)json_integer_value(json_array_get(anchor, 3)),
                           .items = json_array_get(anchor, 4)};

    if (anchor == NULL) {
        return compose_refuse(p->reader, p->here, "no anchor &%.64s ends before this alias", name);
    }
    return fits_depth(p, n.height) &&
           compose_spend(p->reader, p->here,
                         (size_t)json_integer_value(json_array_get(anchor, 2))) &&
           place(p, &n);
}

static bool on_begin(struct parser *p, bool mapping, const yaml_char_t *anchor,
                     const yaml_char_t *tag)
{
    if (!fits_depth(p, 1)) {
        return false;
    }
    struct node *n = &p->open[p->depth++];
    const bool ok = node_init(p, n, anchor, tag);
    n->value = mapping ? json_object() : json_array();
    n->height = 1;
    *(mapping ? &n->merges : &n->items) = json_array();
    return ok;
}

/* A mapping's own keys take precedence over merged keys, and an earlier merge over a later one. */
static bool on_end(struct parser *p)
{
    struct node n = p->open[--p->depth];

    for (size_t i = 0; i < json_array_size(n.merges); i++) {
        const json_t *merge = json_array_get(n.merges, i);
        const char *key = NULL;
        json_t *origin = NULL;
        json_object_foreach(json_array_get(merge, 1), key, origin)
        {
            if (json_object_get(n.origins, key) == NULL) {
                (void)json_object_set(n.origins, key, origin);
                (void)json_object_set(n.value, key, json_object_get(json_array_get(merge, 0), key));
            }
        }
    }
    const bool ok = place(p, &n);
    node_fini(&n);
    return ok;
}

static bool on_event(struct parser *p, const yaml_event_t *event)
{
    const yaml_event_type_t type = event->type;

    if (type == YAML_SCALAR_EVENT) {
        return on_scalar(p, event);
    }
    if (type == YAML_ALIAS_EVENT) {
        return on_alias(p, (const char *)event->data.alias.anchor);
    }
    if (type == YAML_MAPPING_START_EVENT) {
        return on_begin(p, true, event->data.mapping_start.anchor, event->data.mapping_start.tag);
    }
    if (type == YAML_SEQUENCE_START_EVENT) {
        return on_begin(p, false, event->data.sequence_start.anchor,
                        event->data.sequence_start.tag);
    }
    return (type != YAML_MAPPING_END_EVENT && type != YAML_SEQUENCE_END_EVENT) || on_end(p);
}

static void move_to(struct parser *p, size_t line)
{
    (void)json_object_set_new(p->here, ORIGIN_LINE, json_sprintf("%s:%zu", p->path, line + 1));
}

static bool refuse_syntax(struct parser *p, const yaml_parser_t *yaml, const char *text)
{
    size_t line = yaml->problem_mark.line;

    for (size_t i = 0; yaml->error == YAML_READER_ERROR && i < yaml->problem_offset; i++) {
        line += text[i] == '\n';
    }
    move_to(p, line);
    if (yaml->context != NULL && yaml->context_mark.line != line) {
        return compose_refuse(p->reader, p->here, "invalid YAML: %s (%s from line %zu)",
                              yaml->problem, yaml->context, yaml->context_mark.line + 1);
    }
    return compose_refuse(p->reader, p->here, "invalid YAML: %s",
                          yaml->problem != NULL ? yaml->problem : "out of memory");
}

json_t *compose_parse(struct compose_reader *r, const char *path, const char *text, size_t size)
{
    struct parser p = {.reader = r,
                       .path = path,
                       .here = json_object(),
                       .anchors = json_object(),
                       .documents = json_array()};
    yaml_parser_t yaml;
    bool ok = true;

    FLY_CHECK(yaml_parser_initialize(&yaml) != 0);
    yaml_parser_set_input_string(&yaml, (const unsigned char *)text, size);
    for (bool more = true; ok && more;) {
        yaml_event_t event;
        if (yaml_parser_parse(&yaml, &event) == 0) {
            ok = refuse_syntax(&p, &yaml, text);
            break;
        }
        move_to(&p, event.start_mark.line);
        ok = on_event(&p, &event);
        more = event.type != YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&yaml);
    while (p.depth > 0) {
        node_fini(&p.open[--p.depth]);
    }
    json_decref(p.here);
    json_decref(p.anchors);
    if (!ok) {
        json_decref(p.documents);
    }
    return ok ? p.documents : NULL;
}

#include "node/platform/net/lan/mdns_packet.h"

enum {
    FLAG_RESPONSE = 0x8000,
    FLAG_AUTHORITATIVE = 0x0400,
    OPCODE_AND_RCODE = 0x780f,
    CLASS_IN = 1,
    CLASS_ANY = 255,
    CLASS_FLAG = 0x8000, /* cache flush in a record, unicast response in a question */
    POINTER = 0xc0,
    NAME_STEPS_MAX = 255, /* labels and pointers in one name */
    RECORD_FIELDS_SIZE = 10,
};

static const char domain[] = "local";

static uint16_t get_u16(struct fly_reader *r)
{
    const uint8_t *p = fly_get_bytes(r, 2);

    return (uint16_t)(p != NULL ? p[0] << 8 | p[1] : 0);
}

static void put_u16(struct fly_writer *w, unsigned value)
{
    fly_put_u8(w, (uint8_t)(value >> 8));
    fly_put_u8(w, (uint8_t)value);
}

bool mdns_read_header(struct mdns_reader *r, struct fly_bytes packet)
{
    r->bytes = (struct fly_reader){.data = packet.data, .size = packet.size};
    r->header.id = get_u16(&r->bytes);
    const uint16_t flags = get_u16(&r->bytes);
    r->header.response = (flags & FLAG_RESPONSE) != 0;
    for (size_t i = 0; i < MDNS_SECTIONS; i++) {
        r->header.counts[i] = get_u16(&r->bytes);
    }
    return !r->bytes.failed && (flags & OPCODE_AND_RCODE) == 0;
}

/* False: the label contains a NUL byte. */
static bool copy_label(const uint8_t *label, size_t size, char out[static MDNS_LABEL_SIZE])
{
    for (size_t i = 0; i < size; i++) {
        out[i] = (char)(label[i] >= 'A' && label[i] <= 'Z' ? label[i] + ('a' - 'A') : label[i]);
    }
    out[size] = '\0';
    return strlen(out) == size;
}

static bool read_name(struct fly_reader *r, char out[static MDNS_LABEL_SIZE])
{
    struct fly_reader behind_pointer = *r;
    struct fly_reader *at = r;
    char last[MDNS_LABEL_SIZE] = "";
    unsigned labels = 0;
    bool text = true;

    for (unsigned step = 0; step < NAME_STEPS_MAX; step++) {
        const uint8_t size = fly_get_u8(at);
        if (size >= POINTER) {
            const size_t offset = (size_t)(size & ~POINTER) << 8 | fly_get_u8(at);
            if (at->failed || offset >= r->size) {
                return false;
            }
            behind_pointer.offset = offset;
            at = &behind_pointer;
            continue;
        }
        const uint8_t *label = fly_get_bytes(at, size);
        if (at->failed || size >= MDNS_LABEL_SIZE) {
            return false;
        }
        if (size == 0) {
            if (labels != 2 || !text || strcmp(last, domain) != 0) {
                out[0] = '\0';
            }
            return true;
        }
        text = copy_label(label, size, labels++ == 0 ? out : last) && text;
    }
    return false;
}

bool mdns_read_item(struct mdns_reader *r, struct mdns_item *out)
{
    size_t section = 0;

    while (section < MDNS_SECTIONS && r->header.counts[section] == 0) {
        section++;
    }
    *out = (struct mdns_item){.section = (enum mdns_section)section};
    if (section == MDNS_SECTIONS || !read_name(&r->bytes, out->label)) {
        return false;
    }
    r->header.counts[section]--;
    out->type = get_u16(&r->bytes);
    const unsigned class = get_u16(&r->bytes) & ~(unsigned)CLASS_FLAG;
    if (class != CLASS_IN && class != CLASS_ANY) {
        out->label[0] = '\0';
    }
    if (section != MDNS_QUESTION) {
        out->ttl_s = (uint32_t)get_u16(&r->bytes) << 16;
        out->ttl_s |= get_u16(&r->bytes);
        out->data.size = get_u16(&r->bytes);
        out->data.data = fly_get_bytes(&r->bytes, out->data.size);
    }
    return !r->bytes.failed;
}

bool mdns_address_equal(const struct mdns_address *a, const struct mdns_address *b)
{
    return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

uint16_t mdns_address_type(const struct mdns_address *address)
{
    return address->size == 4 ? MDNS_TYPE_A : MDNS_TYPE_AAAA;
}

void mdns_put_header(struct fly_writer *w, const struct mdns_header *header)
{
    put_u16(w, header->id);
    put_u16(w, header->response ? FLAG_RESPONSE | FLAG_AUTHORITATIVE : 0);
    for (size_t i = 0; i < MDNS_SECTIONS; i++) {
        put_u16(w, header->counts[i]);
    }
}

static size_t name_size(const char *label)
{
    return 1 + strlen(label) + 1 + strlen(domain) + 1;
}

static void put_name(struct fly_writer *w, const char *label)
{
    fly_put_string8(w, label);
    fly_put_string8(w, domain);
    fly_put_u8(w, 0);
}

void mdns_put_question(struct fly_writer *w, const char *label, uint16_t type)
{
    put_name(w, label);
    put_u16(w, type);
    put_u16(w, CLASS_IN);
}

static void begin_record(struct fly_writer *w, const char *label, uint16_t type, uint32_t ttl_s,
                         bool flush)
{
    put_name(w, label);
    put_u16(w, type);
    put_u16(w, flush ? CLASS_IN | CLASS_FLAG : CLASS_IN);
    put_u16(w, ttl_s >> 16);
    put_u16(w, ttl_s);
}

void mdns_put_address(struct fly_writer *w, const char *label, const struct mdns_address *address,
                      uint32_t ttl_s, bool flush)
{
    begin_record(w, label, mdns_address_type(address), ttl_s, flush);
    put_u16(w, address->size);
    fly_put_bytes(w, address->bytes, address->size);
}

void mdns_put_only(struct fly_writer *w, const char *label, const struct mdns_address *address,
                   uint32_t ttl_s)
{
    const unsigned type = mdns_address_type(address);
    const unsigned bitmap_size = type / 8 + 1;
    uint8_t bitmap[MDNS_TYPE_AAAA / 8 + 1] = {0};

    bitmap[type / 8] = (uint8_t)(0x80 >> type % 8);
    begin_record(w, label, MDNS_TYPE_NSEC, ttl_s, true);
    put_u16(w, (unsigned)name_size(label) + 2 + bitmap_size);
    put_name(w, label);
    fly_put_u8(w, 0);
    fly_put_u8(w, (uint8_t)bitmap_size);
    fly_put_bytes(w, bitmap, bitmap_size);
}

size_t mdns_pair_size(const char *label)
{
    return 3 * name_size(label) + (size_t)2 * (RECORD_FIELDS_SIZE + 16);
}

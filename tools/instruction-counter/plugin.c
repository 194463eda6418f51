// A plugin of qemu-aarch64 that counts the instructions of a program, its threads and its forks.
//
//   -plugin plugin.so,counts=FILE[,crypto=off]
//
// It adds to a Counts in FILE, which others may read at any time. With crypto=off, AT_HWCAP lacks
// the crypto extensions, as on a Raspberry Pi 3 or 4. All of QEMU's own models have them.

#include <elf.h>
#include <err.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

// What is used here of GLib and of QEMU 10.2's plugin API. The package lacks their headers.
typedef struct {
  void* data;
  unsigned len;
} GArray, GByteArray;
GByteArray* g_byte_array_new(void);
GByteArray* g_byte_array_append(GByteArray*, const void* data, unsigned size);
void g_byte_array_unref(GByteArray*);
void g_array_unref(GArray*);

const int qemu_plugin_version = 5;
typedef struct Block Block;
typedef struct Instruction Instruction;
typedef struct {
  void* handle;
  const char* name;
  const char* feature;
} Register;
typedef enum { no_registers, reads_registers } Access;
void qemu_plugin_register_vcpu_tb_trans_cb(uint64_t id, void (*)(uint64_t, Block*));
void qemu_plugin_register_vcpu_tb_exec_cb(Block*, void (*)(unsigned, void*), Access, void* data);
size_t qemu_plugin_tb_n_insns(const Block*);
Instruction* qemu_plugin_tb_get_insn(const Block*, size_t index);
size_t qemu_plugin_insn_data(const Instruction*, void* bytes, size_t size);
GArray* qemu_plugin_get_registers(void);
int qemu_plugin_read_register(void* handle, GByteArray* bytes);
bool qemu_plugin_read_memory_vaddr(uint64_t address, GByteArray* bytes, size_t size);
bool qemu_plugin_write_memory_vaddr(uint64_t address, GByteArray* bytes);

typedef struct {
  _Atomic uint64_t all;
  _Atomic uint64_t crypto;
} Counts;

static Counts* counts;
static bool must_hide_crypto;

static uint64_t take_word(GByteArray* bytes) {
  uint64_t word = 0;
  if (bytes->len != sizeof word) errx(1, "expected a word of 64 bits");
  memcpy(&word, bytes->data, sizeof word);
  g_byte_array_unref(bytes);
  return word;
}

static uint64_t read_word(uint64_t address) {
  GByteArray* bytes = g_byte_array_new();
  if (!qemu_plugin_read_memory_vaddr(address, bytes, 8)) errx(1, "cannot read the stack");
  return take_word(bytes);
}

static void write_word(uint64_t address, uint64_t word) {
  GByteArray* bytes = g_byte_array_append(g_byte_array_new(), &word, 8);
  if (!qemu_plugin_write_memory_vaddr(address, bytes)) errx(1, "cannot write the stack");
  g_byte_array_unref(bytes);
}

static uint64_t stack_pointer(void) {
  GArray* registers = qemu_plugin_get_registers();
  GByteArray* bytes = g_byte_array_new();
  for (unsigned i = 0; i < registers->len; ++i) {
    const Register each = ((Register*)registers->data)[i];
    if (strcmp(each.name, "sp") == 0) qemu_plugin_read_register(each.handle, bytes);
  }
  g_array_unref(registers);
  return take_word(bytes);
}

/// Runs at the entry point, where the stack holds argc, argv, envp and the auxiliary vector.
static void hide_crypto(unsigned, void*) {
  const uint64_t aes_pmull_sha1_sha2 = 0x78;
  uint64_t address = stack_pointer();
  address += 8 * (read_word(address) + 2);
  while (read_word(address) != 0) address += 8;
  for (address += 8; read_word(address) != AT_NULL; address += 16) {
    if (read_word(address) == AT_HWCAP)
      write_word(address + 8, read_word(address + 8) & ~aes_pmull_sha1_sha2);
  }
}

static bool is_crypto(const Instruction* instruction) {
  uint32_t code = 0;
  qemu_plugin_insn_data(instruction, &code, sizeof code);
  return (code & 0xFFFFCC00) == 0x4E284800 ||  // AES
         (code & 0xBFE0FC00) == 0x0EE0E000 ||  // PMULL of 64 bits
         (code & 0xFFE08C00) == 0x5E000000 ||  // SHA with three registers
         (code & 0xFFFFCC00) == 0x5E280800;    // SHA with two
}

static void add_to_all(unsigned, void* number) {
  counts->all += (uintptr_t)number;
}

static void add_to_crypto(unsigned, void* number) {
  counts->crypto += (uintptr_t)number;
}

/// A block ends at the first branch or system call, so only a fault leaves it early.
static void on_translation(uint64_t, Block* block) {
  if (must_hide_crypto) {
    must_hide_crypto = false;
    qemu_plugin_register_vcpu_tb_exec_cb(block, hide_crypto, reads_registers, NULL);
  }
  const size_t all = qemu_plugin_tb_n_insns(block);
  size_t crypto = 0;
  for (size_t i = 0; i < all; ++i) crypto += is_crypto(qemu_plugin_tb_get_insn(block, i));
  qemu_plugin_register_vcpu_tb_exec_cb(block, add_to_all, no_registers, (void*)all);
  if (crypto != 0)
    qemu_plugin_register_vcpu_tb_exec_cb(block, add_to_crypto, no_registers, (void*)crypto);
}

static Counts* map_counts(const char* path) {
  const int file = open(path, O_RDWR | O_CREAT, 0600);
  if (file < 0 || ftruncate(file, sizeof(Counts)) != 0) errx(1, "cannot create %s", path);
  void* mapped = mmap(NULL, sizeof(Counts), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) errx(1, "cannot map %s", path);
  close(file);
  return mapped;
}

int qemu_plugin_install(uint64_t id, const void*, int count, char** arguments) {
  for (int i = 0; i < count; ++i) {
    if (strncmp(arguments[i], "counts=", strlen("counts=")) == 0) {
      counts = map_counts(arguments[i] + strlen("counts="));
    } else if (strcmp(arguments[i], "crypto=off") == 0) {
      must_hide_crypto = true;
    } else {
      errx(1, "unknown argument %s", arguments[i]);
    }
  }
  if (counts == NULL) errx(1, "expected counts=FILE");
  qemu_plugin_register_vcpu_tb_trans_cb(id, on_translation);
  return 0;
}

// Compiles toml++ from its headers, so that a node needs no further shared library.
#include "CTOML.h"

// Some invalid documents fail an assertion of toml++ 3.3 before they reach its error. With NDEBUG, the compiler would assume that it holds.
#undef NDEBUG
#define TOML_ASSERT(condition) static_cast<void>(0)
#define TOML_MAX_NESTED_VALUES 16
#include <toml++/toml.h>

#include <cstring>
#include <sstream>

char *tg_toml_to_json(const char *text, size_t length, bool *is_valid) {
  std::ostringstream output;
  *is_valid = false;
  try {
    const toml::table root = toml::parse(std::string_view(text, length));
    output << toml::json_formatter(root, toml::format_flags::quote_infinities_and_nans | toml::format_flags::allow_unicode_strings);
    *is_valid = true;
  } catch (const toml::parse_error &error) {
    output << error.source().begin.line << ':' << error.source().begin.column << ": " << error.description();
  } catch (const std::bad_alloc &) {
    return nullptr;
  }
  return strdup(output.str().c_str());
}

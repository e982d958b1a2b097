# Debian has Lua 5.1 compiled as C and as C++. Only the C++ build raises errors as exceptions, which
# run destructors on their way to pcall; the C build jumps over them.
lua_deps = [dependency('lua5.1-c++'), cpp.find_library('lua5.1-cjson')]
engine_sources += files(
  'function_registry.cc',
  'lua_bit.cc',
  'lua_interpreter.cc',
  'lua_interpreter_functions.cc',
  'lua_interpreter_guards.cc',
  'lua_json.cc',
  'lua_msgpack.cc',
  'lua_sandbox.cc',
  'lua_struct.cc',
  'lua_values.cc',
  'script_library.cc',
  'script_run.cc',
  'sha1.cc',
  'shebang.cc',
)

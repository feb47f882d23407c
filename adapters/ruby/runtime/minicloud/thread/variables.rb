# frozen_string_literal: true

# As usual, `[]` has the variables of the current fiber, and `thread_variable_get` those of the whole thread.
class Thread
  Fiber.attr_accessor :minicloud_locals

  #: (Symbol | String) -> Object
  def [](key) = locals[key.to_sym]

  #: (Symbol | String, Object) -> void
  def []=(key, value)
    value.nil? ? locals.delete(key.to_sym) : locals.store(key.to_sym, value)
  end

  #: (Symbol | String, *Object) ?{ (Symbol) -> Object } -> Object
  def fetch(key, ...) = locals.fetch(key.to_sym, ...)

  #: (Symbol | String) -> bool
  def key?(key) = locals.key?(key.to_sym)

  #: () -> Array[Symbol]
  def keys = locals.keys

  #: (Symbol | String) -> Object
  def thread_variable_get(key) = variables[key.to_sym]

  #: (Symbol | String, Object) -> Object
  def thread_variable_set(key, value)
    value.nil? ? variables.delete(key.to_sym) : variables.store(key.to_sym, value)
    value
  end

  #: (Symbol | String) -> bool
  def thread_variable?(key) = variables.key?(key.to_sym)

  #: () -> Array[Symbol]
  def thread_variables = variables.keys

  private

  #: () -> Hash[Symbol, Object]
  def locals = (stop? ? @fiber : Fiber.current).minicloud_locals ||= {}

  #: () -> Hash[Symbol, Object]
  def variables = @variables ||= {}
end

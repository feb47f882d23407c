# frozen_string_literal: true

Minicloud::NativeThread = Object.send(:remove_const, :Thread)

# ruby.wasm cannot start a thread. Here, each one is a fiber, and others run only while it waits.
class Thread
  Minicloud::NativeThread.constants.each { const_set(_1, Minicloud::NativeThread.const_get(_1)) }

  # Ends a thread. No `rescue` sees it.
  KILL = Object.new.freeze
  private_constant :KILL

  class << self
    attr_accessor :current #: Thread
    attr_accessor :main #: Thread
    attr_accessor :abort_on_exception #: bool
    attr_accessor :report_on_exception #: bool
    attr_accessor :ignore_deadlock #: bool

    #: (*Object) { (*Object) -> Object } -> Thread
    def start(...) = allocate.tap { _1.send(:launch, ...) }
    alias fork start

    #: () -> Array[Thread]
    def list = ALIVE.keys

    #: () -> nil
    def pass = Minicloud::Scheduler.suspend(0).then { nil }

    #: () -> nil
    def stop = Minicloud::Scheduler.suspend.then { nil }

    #: () -> Thread
    def exit = Thread.current.kill

    #: (Thread) -> Thread
    def kill(thread) = thread.kill

    #: [T] (Hash[Class, Symbol]) { () -> T } -> T
    def handle_interrupt(mask, &) = Thread.current.masked(mask, &)

    #: () -> bool
    def pending_interrupt? = Thread.current.pending_interrupt?

    #: () { (Backtrace::Location) -> void } -> nil
    def each_caller_location(&) = caller_locations(2).each(&).then { nil }
  end

  ALIVE = {}.compare_by_identity
  private_constant :ALIVE
  self.abort_on_exception = false
  self.report_on_exception = true

  attr_accessor :name #: String?
  attr_accessor :priority #: Integer
  attr_accessor :abort_on_exception #: bool
  attr_accessor :report_on_exception #: bool
  attr_accessor :group #: ThreadGroup

  #: (*Object) { (*Object) -> Object } -> void
  def initialize(...) = launch(...)

  #: () -> bool
  def alive? = ALIVE.key?(self)

  #: () -> bool
  def stop? = !equal?(Thread.current)

  #: () -> (String | false | nil)
  def status
    return stop? ? 'sleep' : 'run' if alive?

    @error ? nil : false
  end

  #: (?Numeric?) -> Thread?
  def join(timeout = nil)
    Kernel.raise ThreadError, 'Target thread must not be current thread' unless stop?
    return unless @ended.wait_until(timeout) { !alive? }

    @error ? Kernel.raise(@error) : self
  end

  #: () -> Object
  def value = join && @value

  #: () -> Thread
  def wakeup
    Kernel.raise ThreadError, 'killed thread' unless alive?
    Minicloud::Scheduler.wake(@fiber)
    self
  end

  #: () -> Thread
  def run = wakeup.tap { Thread.pass }

  #: () -> String
  def inspect = "#<Thread:#{object_id}#{"@#{name}" if name} #{status || 'dead'}>"
  alias to_s inspect

  #: (*Integer) -> Array[String]?
  def backtrace(...) = @fiber.backtrace(...)

  #: (*Integer) -> Array[Backtrace::Location]?
  def backtrace_locations(...) = @fiber.backtrace_locations(...)

  private

  #: (*Object) { (*Object) -> Object } -> void
  def launch(*args, &block)
    Kernel.raise ThreadError, 'must be called with a block' unless block
    @priority = 0
    @abort_on_exception = false
    @report_on_exception = Thread.report_on_exception
    @group = ThreadGroup::Default
    @ended = Minicloud::Condition.new

    ALIVE[self] = true
    @fiber = Fiber.new(&in_scope_of(block, -> { live(args, block) }))
    Minicloud::Scheduler.start(@fiber)
  end

  # A fiber has its own `$~` and `$_` only in the method that its first block belongs to.
  #: (Proc, Proc) -> Proc
  def in_scope_of(block, body)
    block.binding.eval('->(body) { ::Kernel.proc { body.call } }', __FILE__, __LINE__).call(body)
  rescue ArgumentError
    # A block that is no Ruby code has no such variables.
    proc { body.call }
  end

  #: (Array[Object], Proc) -> void
  def live(args, block)
    Thread.current = self
    catch(KILL) do
      interrupt
      @value = block.call(*args)
    end
  rescue SystemExit
    # In another thread than the main one, `exit` ends only that thread.
  rescue Exception => e # rubocop:disable Lint/RescueException
    report(@error = e)
  ensure
    ALIVE.delete(self)
    @ended.signal
  end

  #: (Exception) -> void
  def report(error)
    $stderr.write("#{inspect} terminated with exception (report_on_exception is true):\n#{error.full_message}") if report_on_exception
    Thread.main.raise(error) if abort_on_exception || Thread.abort_on_exception
  end
end

# A group has no effect on its threads.
class ThreadGroup
  #: (Thread) -> ThreadGroup
  def add(thread) = tap { thread.group = self }

  #: () -> Array[Thread]
  def list = Thread.list.select { _1.group.equal?(self) }
end

require_relative 'thread/interrupts'
require_relative 'thread/variables'

# frozen_string_literal: true

module Minicloud
  # Runs one fiber at a time, until it waits. Ruby calls its hooks for `sleep`, Mutex, Queue and Timeout.
  #
  # The root fiber runs no code of the application. The others transfer to it, which also works inside an Enumerator.
  module Scheduler
    ROOT = Fiber.current #: Fiber
    Timer = Struct.new(:time, :action)

    # Each suspended fiber, with the value that it will get.
    @waiting = {}.compare_by_identity
    @ready = []
    @timers = []

    class << self
      # Returns the time in milliseconds at which it must run again, 0 for at once, or nil.
      #: () -> Numeric?
      def run
        time = now
        @timers.shift.action.call while @timers.first&.then { _1.time <= time }

        # A thread that only passes must not keep the results from the others.
        @ready.size.times { @ready.shift&.then { resume(_1) } }
        @ready.empty? ? @timers.first&.then { _1.time * 1000 } : 0
      end

      #: () -> Float
      def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

      #: (Fiber) -> void
      def start(fiber)
        @waiting[fiber] = nil
        wake(fiber)
      end

      # Returns true after `wake`, and false after the timeout.
      #: (?Numeric?) -> bool
      def suspend(timeout = nil)
        fiber = Fiber.current
        raise ThreadError, 'cannot wait in a finalizer' if fiber.equal?(ROOT)

        timer = after(timeout) { wake(fiber, :timeout) } if timeout
        Thread.current.suspended(fiber) do
          @waiting[fiber] = nil
          ROOT.transfer != :timeout
        end
      ensure
        cancel(timer)
      end

      #: (Fiber, ?Symbol) -> void
      def wake(fiber, reason = :woken)
        return unless @waiting.key?(fiber) && @waiting[fiber].nil?

        @waiting[fiber] = reason
        @ready << fiber
      end

      #: (Numeric) { () -> void } -> Timer
      def after(seconds, &action)
        timer = Timer.new(now + seconds, action)
        @timers.insert(@timers.bsearch_index { _1.time > timer.time } || -1, timer)
        timer
      end

      #: (Timer?) -> void
      def cancel(timer)
        index = timer && @timers.index { _1.equal?(timer) }
        @timers.delete_at(index) if index
      end

      #: (Object, ?Numeric?) -> bool
      def block(_blocker, timeout = nil) = suspend(timeout)

      #: (Object, Fiber) -> void
      def unblock(_blocker, fiber) = wake(fiber)

      #: (?Numeric?) -> bool
      def kernel_sleep(seconds = nil)
        raise TypeError, "can't convert #{seconds.class} into time interval" unless seconds in Numeric | nil
        raise ArgumentError, 'time interval must not be negative' if seconds&.negative?

        suspend(seconds)
      end

      # Only another native thread could ask for this.
      #: (Fiber, Exception) -> void
      def fiber_interrupt(fiber, _error) = wake(fiber)

      # Files and the standard streams block the whole program.
      #: (IO, Integer, Numeric?) -> Integer
      def io_wait(_io, events, _timeout) = events

      #: [T] (Numeric, Class, String) { (Numeric) -> T } -> T
      def timeout_after(seconds, kind, message, &block)
        # As usual, a plain `rescue` inside the block does not see the timeout.
        return Timeout::Error.handle_timeout(message) { interrupt_after(seconds, _1, &block) } if kind == Timeout::Error

        interrupt_after(seconds, kind.new(message), &block)
      end

      private

      #: (Fiber) -> void
      def resume(fiber)
        fiber.transfer(@waiting.delete(fiber))
      rescue FiberError => e
        Minicloud.note("no memory for a thread beside #{Thread.list.size - @ready.size - 1} others: use fewer, or raise the limit (#{e})")
        Host.tell('exit', 1)
        @ready.clear
      end

      #: [T] (Numeric, Exception) { (Numeric) -> T } -> T
      def interrupt_after(seconds, error)
        thread = Thread.current
        timer = after(seconds) { thread.raise(error) }
        yield seconds
      ensure
        cancel(timer)
        thread.withdraw(error)
      end
    end

    # With a scheduler, Ruby uses IO::Buffer for each file, and would warn of that.
    Warning[:experimental] = false
    Fiber.set_scheduler(self)
    Fiber.define_singleton_method(:set_scheduler) { |_| raise NotImplementedError, 'a task has its own scheduler: use threads' }
  end

  # Lets fibers wait for a change.
  class Condition
    #: () -> void
    def initialize
      @fibers = []
    end

    # Waits until the block returns a true value, which it returns. Returns nil after the timeout.
    #: [T] (Array[Condition], Numeric?) { () -> T } -> T?
    def self.wait_until(conditions, timeout)
      deadline = timeout && (Scheduler.now + timeout)
      conditions.each { _1.fibers << Fiber.current }
      until (result = yield)
        return yield || nil unless Scheduler.suspend(deadline && (deadline - Scheduler.now))
      end
      result
    ensure
      conditions.each { _1.fibers.delete(Fiber.current) }
    end

    attr_reader :fibers #: Array[Fiber]

    #: [T] (?Numeric?) { () -> T } -> T?
    def wait_until(timeout = nil, &) = yield || Condition.wait_until([self], timeout, &)

    #: () -> void
    def signal = @fibers.each { Scheduler.wake(_1) }
  end
end

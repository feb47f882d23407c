# frozen_string_literal: true

# `raise` and `kill` take effect where the thread waits, unless `handle_interrupt` defers them.
class Thread
  #: (*Object) -> nil
  def raise(*args)
    Kernel.raise(*args)
  rescue Exception => e # rubocop:disable Lint/RescueException
    e.set_backtrace(@fiber.backtrace) if stop? && e.backtrace&.first&.start_with?(__FILE__)
    post(e)
    nil
  end

  #: () -> Thread
  def kill = tap { post(KILL) }
  alias terminate kill
  alias exit kill

  #: () -> bool
  def pending_interrupt? = pending.any?

  # Forgets an error that has not been raised yet.
  #: (Exception) -> void
  def withdraw(error) = pending.reject! { _1.equal?(error) }

  #: [T] (Hash[Class, Symbol]) { () -> T } -> T
  def masked(mask)
    masks.unshift(mask)
    interrupt
    yield
  ensure
    masks.shift
    interrupt
  end

  # The block lets other fibers run.
  #: [T] (Fiber) { () -> T } -> T
  def suspended(fiber)
    interrupt
    @fiber = fiber
    result = yield
    Thread.current = self
    interrupt
    result
  end

  private

  #: () -> Array[Object]
  def pending = @pending ||= []

  #: () -> Array[Hash[Class, Symbol]]
  def masks = @masks ||= []

  #: (Object) -> void
  def post(error)
    return unless alive?

    pending << error
    return interrupt if Fiber.current.equal?(@fiber)

    Minicloud::Scheduler.wake(@fiber) unless deferred?(error)
  end

  #: () -> void
  def interrupt
    index = @pending&.index { !deferred?(_1) } or return
    error = pending.delete_at(index)
    Kernel.raise error unless error.equal?(KILL)

    equal?(Thread.main) ? Kernel.exit : throw(KILL)
  end

  #: (Object) -> bool
  def deferred?(error) = masks.flat_map(&:to_a).find { |kind, _| error.is_a?(kind) }&.last == :never
end

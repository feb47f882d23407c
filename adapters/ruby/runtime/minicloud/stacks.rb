# frozen_string_literal: true

module Minicloud
  # Frees the stacks of fibers in time. Each takes more than 1 MiB until the garbage collector runs, which does not count that.
  module Stacks
    FIBERS_PER_COLLECTION = 16 #: Integer

    @count = 0

    #: () -> true
    def self.count
      GC.start if ((@count += 1) % FIBERS_PER_COLLECTION).zero?
      true
    end

    # Threads are fibers too.
    module OfFiber
      #: (**Object) { () -> Object } -> void
      def initialize(...) = Stacks.count && super
    end

    # An enumerator gets a fiber when it is first asked for a value.
    module OfEnumerator
      %i[next next_values peek peek_values].each do |name|
        define_method(name) do
          @minicloud_has_fiber ||= Stacks.count
          super()
        end
      end

      #: () -> Enumerator[Object]
      def rewind = super.tap { @minicloud_has_fiber = false }
    end

    Fiber.prepend(OfFiber)
    Enumerator.prepend(OfEnumerator)
  end
end

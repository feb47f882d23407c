# frozen_string_literal: true

require_relative 'rack/request'
require_relative 'rack/response'

module Minicloud
  # Passes the requests of the node to a Rack application, each in a thread. It is also a handler for `rackup` and Sinatra.
  module Rack
    # Further requests wait. Ruby reserves the stacks for 32 fibers at a time, and the application may need some.
    THREADS_MAX = 24 #: Integer
    # A server that stops runs its exit handlers after this time without a request.
    DRAIN_LINGER_SECONDS = 0.3 #: Float

    @queue = Queue.new
    @threads = 0
    @busy = 0
    @answered = 0

    class << self
      # Does not return. The node stops a server by ending its instance, after the last request.
      #: (Object, Integer | String, ?Integer?) -> bot
      def serve(application, port, threads = nil)
        number = Integer(port, exception: false)
        abort "invalid port '#{port}': use a number up to 65535" unless number&.between?(0, 65_535)

        @application = application
        @limit = (threads || THREADS_MAX).clamp(1, THREADS_MAX)
        signals = Queue.new
        Lifetime.trap('TERM', ->(signal) { signals << signal })
        Buffers.disable
        Host.serve(number)
        accept
        of_start = Thread.list

        signals.pop
        drain
        report_threads(Thread.list - of_start - [Thread.current])
        Lifetime.run_exit_handlers
        loop { Thread.stop }
      end

      #: (Object, ?Hash[Symbol, Object], **Object) ?{ (Module) -> void } -> bot
      def run(application, options = {}, **more)
        yield self if block_given?
        serve(application, options.merge(more)[:Port] || 9292)
      end

      #: () -> Hash[String, String]
      def valid_options = {}

      # Sinatra calls this after a signal.
      #: () -> void
      def stop = nil

      private

      #: () -> void
      def drain
        loop do
          before = @answered
          sleep(DRAIN_LINGER_SECONDS)
          break if @busy.zero? && @answered == before
        end
      end

      # The node passes this on only if the task is falling asleep. The threads of libraries usually have a name.
      #: (Array[Thread]) -> void
      def report_threads(threads)
        STDERR.write("minicloud: the program stops with threads\n") unless threads.all?(&:name) # rubocop:disable Style/GlobalStdStream
      end

      #: () -> void
      def accept
        Host.start('request') do |_, (message)|
          @queue << message
          @busy += 1
          add_thread if @busy > @threads
          accept if @busy < @limit
        end
      end

      #: () -> void
      def add_thread
        @threads += 1
        thread = Thread.new do
          loop { answer(Request.new(@queue.pop)) }
        ensure
          @threads -= 1
        end
        thread.name = 'requests'
      end

      #: (Request) -> void
      def answer(request)
        response = Response.new(request)
        env = request.env or return response.write(400, {}, [])
        response.write(*@application.call(env))
      rescue NoMemoryError
        Minicloud.note('Ruby has reached the memory limit of the task, and starts again')
        exit!(1)
      rescue Exception => e # rubocop:disable Lint/RescueException
        response.rescue_from(e)
      ensure
        request.close
        @answered += 1
        accept if (@busy -= 1) == @limit - 1
      end
    end
  end
end

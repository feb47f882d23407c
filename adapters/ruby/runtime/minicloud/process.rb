# frozen_string_literal: true

module Minicloud
  # Signals and the end of the program. ruby.wasm has neither.
  module Lifetime
    NO_PROCESSES = 'a task cannot start other processes: give each program a service' #: String

    @at_exit = []
    @traps = {}

    class << self
      # Runs the program in the main thread, and ends the instance.
      #: () { () -> void } -> void
      def run(&)
        Host.start('stopping') { signal('TERM') }
        $minicloud_pid = Process.pid # rubocop:disable Style/GlobalVars
        @is_last = ENV.delete('MINICLOUD_PROGRAM') == 'last'
        finish(&)
        @is_last = false
        code = report(@error)
        Buffers.flush
        # A write has usually ended after one step.
        Thread.pass
        exit!(code)
      end

      # A worker is ready when it first waits. The node knows when a server is.
      #: () -> void
      def idle
        Host.tell('ready') if @is_last && !Object.const_defined?(:Rack)
        @is_last = false
      end

      # For a server, whose instance the node ends.
      #: () -> void
      def run_exit_handlers
        finish { nil }
        report(@error)
      end

      #: (Proc) -> Proc
      def at_exit(block) = block.tap { @at_exit << block }

      #: (String | Symbol | Integer, Object) -> Object
      def trap(signal, handler)
        name = name_of(signal)
        at_exit(handler) if name == 'EXIT' && handler.respond_to?(:call)
        @traps.fetch(name, 'DEFAULT').tap { @traps[name] = handler }
      end

      #: (String | Symbol | Integer) -> void
      def signal(signal)
        name = name_of(signal)
        case handler = @traps.fetch(name, 'DEFAULT')
        when 'DEFAULT', 'SIG_DFL', 'SYSTEM_DEFAULT' then Thread.main.raise(SignalException.new(name))
        when 'EXIT' then Thread.main.raise(SystemExit.new)
        when nil, '', 'IGNORE', 'SIG_IGN' then nil
        else Thread.new { handle(handler, Signal.list[name]) }
        end
      end

      #: (Integer | bool) -> bot
      def exit!(status)
        [STDOUT, STDERR].each { _1.flush unless _1.closed? } # rubocop:disable Style/GlobalStdStream
        Host.tell('exit', { true => 0, false => 1 }.fetch(status, status) & 0xff)
        loop { Thread.stop }
      end

      private

      # The handlers of `at_exit` see the last error in `$!`.
      #: () { () -> void } -> void
      def finish
        yield
      rescue Exception => e # rubocop:disable Lint/RescueException
        report(@error) unless e.is_a?(SystemExit)
        @error = e
        finish(&@at_exit.pop) unless @at_exit.empty?
      else
        finish(&@at_exit.pop) unless @at_exit.empty?
      end

      # Returns the exit code.
      #: (Exception?) -> Integer
      def report(error)
        case error
        when nil then 0
        when SystemExit then error.status
        when SignalException then 128 + error.signo
        else
          error.set_backtrace(error.backtrace&.grep_v(%r{\A#{ROOT}/runtime/}o)) unless error.frozen?
          # The node reports the last line as the reason why a task did not start.
          $stderr.write(error.full_message(highlight: false), summary(error))
          1
        end
      end

      #: (Exception) -> String
      def summary(error) = "#{error.class}: #{error.message.lines.first&.chomp}\n"

      #: (Proc, Integer) -> void
      def handle(handler, number)
        handler.call(number)
      rescue Exception => e # rubocop:disable Lint/RescueException
        Thread.main.raise(e)
      end

      #: (String | Symbol | Integer) -> String
      def name_of(signal)
        name = signal.is_a?(Integer) ? Signal.signame(signal) : signal.to_s.delete_prefix('SIG')
        Signal.list.key?(name) ? name : raise(ArgumentError, "unsupported signal 'SIG#{name}'")
      end
    end
  end
end

# These replace the functions of ruby.wasm.
module Kernel
  module_function

  #: () { () -> void } -> Proc
  def at_exit(&block) = Minicloud::Lifetime.at_exit(block)

  #: (String | Symbol | Integer, ?Object) ?{ (Integer) -> void } -> Object
  def trap(signal, handler = nil, &block) = Minicloud::Lifetime.trap(signal, block || handler)

  #: (?(Integer | bool)) -> bot
  def exit!(status = 1) = Minicloud::Lifetime.exit!(status)

  # Otherwise `system` would only return nil.
  %i[` system spawn exec].each do |name|
    define_method(name) { |*args| raise Errno::ENOENT, "#{args.grep(String).first}: #{Minicloud::Lifetime::NO_PROCESSES}" }
    Kernel.send(:module_function, name)
  end
end

Signal.define_singleton_method(:trap) { |*args, &block| Kernel.trap(*args, &block) }
Process.define_singleton_method(:exit!) { |*args| Kernel.exit!(*args) }
# The programs of a task share their files, and name some after their process.
Process.define_singleton_method(:pid) { @pid ||= Random.urandom(2).unpack1('S') + 100 }
alias $$ $minicloud_pid # rubocop:disable Style/GlobalVars, Style/SpecialGlobalVars
Process.define_singleton_method(:spawn) { |*args| Kernel.spawn(*args) }
Process.define_singleton_method(:kill) do |signal, *ids|
  # Another program of the task can have this id. If it counted as ended, a second worker would take its lock file.
  next ids.size if signal.eql?(0) && ids.all? { _1 < 100 + (2**16) }
  raise Errno::ESRCH unless ids == [Process.pid]

  Minicloud::Lifetime.signal(signal)
  1
end
# The C library keeps `..` and links in the path of the working directory.
Dir.singleton_class.prepend(Module.new { define_method(:chdir) { |*paths, &block| super(*paths.map { File.realpath(_1) }, &block) } })
IO.define_singleton_method(:popen) { |*args| Kernel.spawn(*args.flatten) }
IO.define_singleton_method(:pipe) do |*, &block|
  require_relative 'network/pipe'
  Minicloud::Pipe.open(&block)
end

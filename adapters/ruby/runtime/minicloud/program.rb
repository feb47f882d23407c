# frozen_string_literal: true

module Minicloud
  # Runs the command that the shell of the image has started. `providers/ruby.rs` of the build lists the names.
  module Program
    SERVERS = %w[puma thin unicorn].freeze #: Array[String]

    autoload :Interpreter, "#{__dir__}/programs/interpreter.rb"
    autoload :Server, "#{__dir__}/programs/server.rb"

    class << self
      #: (String, Array[String]) -> void
      def start(folder, args)
        [folder, *args].each { _1.force_encoding(Encoding::UTF_8) }
        Thread.current = Thread.main = Thread.new do
          Lifetime.run do
            prepare(folder)
            run(*args)
          end
        end
      end

      #: (String, *String) -> void
      def run(command, *args)
        case name = File.basename(command).sub(/\Aruby[\d.]+\z/, 'ruby')
        when 'ruby' then Interpreter.run(args)
        when 'bundle', 'bundler' then bundle(*args)
        when *SERVERS then Server.run(name, args)
        else script(Installed.program(name) || abort("#{name}: the image has no such program"), args)
        end
      end

      #: (String, Array[String]) -> void
      def script(path, args)
        $PROGRAM_NAME = path
        ARGV.replace(args)
        abort "ruby: No such file or directory -- #{path} (LoadError)" unless File.file?(path)

        source = File.binread(path)
        data = source.match(/^__END__\r?\n/)
        Object.const_set(:DATA, File.open(path).tap { _1.seek(data.end(0)) }) if data
        RubyVM::InstructionSequence.compile_file(path).eval
      end

      private

      #: (String) -> void
      def prepare(folder)
        # Nothing could flush them if the task is killed.
        $stdout.sync = $stderr.sync = true
        Modes.install
        Dir.chdir(folder) unless folder.empty?
        $LOAD_PATH.unshift(*ENV.fetch('RUBYLIB', '').split(':'))
        Interpreter.options(ENV['RUBYOPT'].split) if ENV['RUBYOPT']
        Zone.check_variable
      end

      #: (?String?, *String) -> void
      def bundle(action = nil, *args)
        # The build has installed the gems.
        return if [nil, 'check', 'config', 'install'].include?(action)

        command = args.drop_while { _1.start_with?('-') }
        abort "'bundle #{action}' is not supported in a task: use 'bundle exec PROGRAM'" if action != 'exec' || command.empty?

        require 'bundler'
        is_script = command.first.include?('/') && !SERVERS.include?(File.basename(command.first))
        is_script ? script(command.first, command.drop(1)) : run(*command)
      end
    end
  end
end

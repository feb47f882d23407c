# frozen_string_literal: true

module Minicloud
  module Program
    # Evaluates a file such as config/puma.rb.
    class PumaSettings
      # These concern the processes and connections that the node manages.
      IGNORED = %i[after_worker_fork before_fork before_worker_fork before_worker_shutdown early_hints first_data_timeout
                   fork_worker nakayoshi_fork on_worker_fork on_worker_shutdown persistent_timeout pidfile plugin
                   preload_app! prune_bundler quiet silence_single_worker_warning state_path tag
                   worker_shutdown_timeout worker_timeout workers].freeze #: Array[Symbol]

      #: (Server, String?, String) -> void
      def self.read(server, path, environment)
        path ||= ["config/puma/#{environment}.rb", 'config/puma.rb'].find { File.file?(_1) }
        return if path.nil? || path == '-'

        abort "puma: #{path} does not exist" unless File.file?(path)
        new(server).instance_eval(File.read(path, encoding: 'BOM|UTF-8'), path)
      end

      #: (Server) -> void
      def initialize(server)
        @server = server
      end

      #: (Integer | String, ?String?) -> void
      def port(number, _host = nil) = @server.port = Integer(number)

      #: (Integer | String, ?(Integer | String)) -> void
      def threads(least, most = least) = @server.threads = Integer(most)

      #: (String) -> void
      def bind(address) = @server.bind(address)

      #: (String | Symbol) -> void
      def environment(name) = @server.environment = name.to_s

      #: (?String?) -> void
      def rackup(path = nil) = @server.file = path&.to_s

      #: (String) -> void
      def directory(path) = Dir.chdir(path)

      #: (?Object?) ?{ (Hash[String, untyped]) -> Array[untyped] } -> void
      def app(application = nil, &block) = @server.application = application || block

      #: (*Object) { (Integer) -> void } -> void
      def on_worker_boot(*, &block) = @server.hooks << block
      alias before_worker_boot on_worker_boot
      alias on_booted on_worker_boot
      alias after_booted on_worker_boot

      #: (*Object) -> bot
      def ssl_bind(*) = abort('puma cannot serve TLS in a task: bind to a plain port, and give the service a route')

      #: (Symbol, *Object) -> void
      def method_missing(name, *)
        Minicloud.note("the setting #{name} of Puma has no effect, because the node is the server") unless IGNORED.include?(name)
      end

      #: (Symbol, bool) -> bool
      def respond_to_missing?(name, _all) = IGNORED.include?(name)
    end
  end
end

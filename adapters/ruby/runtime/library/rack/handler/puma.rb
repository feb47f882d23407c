# frozen_string_literal: true

require "#{Minicloud::ROOT}/runtime/minicloud/rack/handlers"

Minicloud::Rack.register(defined?(Rackup::Handler) ? Rackup::Handler : Rack::Handler)
